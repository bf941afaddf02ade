// Which rule is in force for each backend: a command's, or else that of the settings. Tells the core, with the zone.
#pragma once

#include <functional>
#include <string_view>

#include "app/control/share_desk.h"
#include "app/sidecar/task_tags.h"
#include "base/log.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "sidecar/core.h"

namespace shoal::app {

class SidecarShares {
 public:
  using Change = std::function<bool(sidecar::ShareRules&)>;
  /// Gives both to Core::change_shares.
  using TellCore = std::function<void(std::string_view backend, const Change&)>;

  SidecarShares(reactor::Loop& loop, const config::Config& config, Log& log, const TaskTags& tags, TellCore tell_core)
      : config_(config),
        log_(log),
        tags_(tags),
        tell_core_(std::move(tell_core)),
        loop_(loop),
        event_timer_(loop, [this] { follow_core(); }) {}

  /// Before the core hears of any task. Both outlive this object's use.
  void start(const sidecar::Core& core, ShareDesk& desk);
  void on_settings_changed();
  /// Gives a rule from the settings the memory that the state file has for it, unless the settings have changed.
  void restore_memory(const share::VersionedRule& saved);
  /// A share has lapsed, or a rule's memory has grown. This may be called while the core is busy.
  void on_rule_event() { event_timer_.at(loop_.now()); }
  /// While others have rules that this sidecar has not heard yet, no server comes in and no weight changes. The caller
  /// bounds the time. REQUIRES: started.
  void set_awaits_rules(bool awaits);

  /// The backend's rule in force, if it has one, is that of the settings.
  [[nodiscard]] bool is_from_settings(std::string_view backend) const { return commanded(backend).empty(); }

 private:
  [[nodiscard]] std::string_view commanded(std::string_view backend) const;
  void update(std::string_view backend);
  void follow_core();
  void publish_memory(std::string_view backend);
  void end_lapsed_shares();

  const config::Config& config_;
  Log& log_;
  const TaskTags& tags_;
  TellCore tell_core_;
  const sidecar::Core* core_ = nullptr;
  ShareDesk* desk_ = nullptr;
  reactor::Loop& loop_;
  reactor::Timer event_timer_;
  std::uint64_t started_ms_ = 0;  // Unix time; 0 until the first rules are in force.
};

}  // namespace shoal::app
