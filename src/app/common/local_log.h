// LocalLog gives a proxy or task that has node.local the short log of admin/local_story, for as long as it exists.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "admin/local_story.h"
#include "config/config.h"
#include "reactor/loop.h"

namespace shoal::app {

class LocalLog {
 public:
  /// A task passes `has_proxy`, which returns true while it knows a proxy or sidecar.
  LocalLog(reactor::Loop& loop, const config::Config& config, Log& log, std::function<bool()> has_proxy = nullptr)
      : timer_(loop, [this, has_proxy = std::move(has_proxy)] {
          if (story_) story_->end_wait(has_proxy && has_proxy());
        }) {
    // The operator of a plain sidecar knows it by that name, and gets the whole log.
    if (!config.node.local || (config.role != config::Role::kTask && !config.proxy.is_on)) return;
    story_.emplace(log, [this, &loop] { timer_.at(loop.now() + kProxyWait); });
    // Whoever has asked for JSON has a program that reads the log, and that program may wait for any event.
    if (config.log.format == config::LogFormatChoice::kJson) story_->keep_routine_events();
  }

 private:
  // A proxy that starts or restarts together with its tasks is there well within this time.
  static constexpr Duration kProxyWait = 10s;

  reactor::Timer timer_;
  std::optional<admin::LocalStory> story_;
};

}  // namespace shoal::app
