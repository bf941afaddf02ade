// EcsTags implements the setting node.ecs_tags. It fills in the gossip tags `zone` and `version` from the ECS task
// metadata endpoint, retrying until the endpoint responds. Meanwhile the tag share::kPendingTag lists the missing tags,
// so that sidecars can distinguish "not known yet" from "not set". The same response gives the tag `ecs_task`, the
// id by which an operator finds the task in ECS.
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
  /// Fetched tags are added to `tags` unless they are already set. `changed` is called if `tags` changes after the
  /// `ready` callback of start() has run.
  EcsTags(reactor::Loop& loop, Log& log, std::vector<config::Tag>& tags, std::function<void()> changed);

  /// Starts fetching. Calls `ready` once, as soon as the tags have arrived, a few requests have failed, or 5 s have
  /// passed.
  void start(std::function<void()> ready);
  void find_trouble(std::vector<admin::Finding>& out) const;

 private:
  void ask();
  void on_opened() override;
  void on_bytes(Bytes bytes) override;
  void on_closed(const Error& why) override;
  void on_result(const Result<admin::EcsTask>& task);

  [[nodiscard]] bool lacks(std::string_view name) const;
  /// Returns the names of the missing tags: "zone,version", "zone", "version" or "".
  [[nodiscard]] std::string missing() const;
  bool add(const std::string& name, const std::string& value);
  void take(const std::string& name, const std::string& value, const std::string& field);
  void take_id(const std::string& id);
  void set_problem(const Error& error);
  void mark_pending();
  void end_start();

  reactor::Loop& loop_;
  Log& log_;
  std::vector<config::Tag>& tags_;
  std::function<void()> changed_;
  std::function<void()> ready_;  // The callback is cleared when it is called.
  Rng rng_;
  std::string url_;
  admin::EcsRequest request_;
  std::string answer_;
  std::string problem_;  // Explains why tags are missing.
  std::uint32_t failures_ = 0;
  bool is_retrying_ = false;
  reactor::ClientStream stream_;
  reactor::Timer answer_timer_;
  reactor::Timer retry_timer_;
  reactor::Timer start_timer_;
};

}  // namespace shoal::app
