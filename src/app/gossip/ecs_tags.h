// node.ecs_tags: the tags `zone` and `version`, from ECS's task metadata, which is asked until it answers. Until then
// the tag share::kPendingTag names them, so that sidecars do not take the node for one that has no such tags.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/ecs_metadata.h"
#include "admin/findings.h"
#include "base/log.h"
#include "base/rng.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "reactor/net/client_stream.h"

namespace shoal::app {

class EcsTags final : private reactor::ClientStreamHandler {
 public:
  /// Adds to `tags` those that it lacks. `changed` is called when that happens after `ready`.
  EcsTags(reactor::Loop& loop, Log& log, std::vector<config::Tag>& tags, std::function<void()> changed);

  /// Calls `ready` once: with the tags, after a few failures, or after 5 s.
  void start(std::function<void()> ready);
  void find_trouble(std::vector<admin::Finding>& out) const;

 private:
  void ask();
  void on_opened() override;
  void on_bytes(Bytes bytes) override;
  void on_closed(const Error& why) override;
  void on_result(const Result<admin::EcsTask>& task);

  [[nodiscard]] bool lacks(std::string_view name) const;
  /// "zone,version", one of them, or empty.
  [[nodiscard]] std::string missing() const;
  bool add(const std::string& name, const std::string& value);
  void take(const std::string& name, const std::string& value, const std::string& field);
  void set_problem(const Error& error);
  void mark_pending();
  void end_start();

  reactor::Loop& loop_;
  Log& log_;
  std::vector<config::Tag>& tags_;
  std::function<void()> changed_;
  std::function<void()> ready_;  // Empty once it has been called.
  Rng rng_;
  std::string url_;
  admin::EcsRequest request_;
  std::string answer_;
  std::string problem_;  // Why tags are missing.
  std::uint32_t failures_ = 0;
  bool is_retrying_ = false;
  reactor::ClientStream stream_;
  reactor::Timer answer_timer_;
  reactor::Timer retry_timer_;
  reactor::Timer start_timer_;
};

}  // namespace shoal::app
