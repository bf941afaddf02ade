// HaproxyWatch tells the proxy's sidecar what has become of a start or a reload of HAProxy. It asks HAProxy only for
// what its caller wants to know, so it costs nothing while the proxy is idle. It also ends a master that hangs
// without a worker, so that the parent process starts HAProxy again.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>

#include "app/common/haproxy_request.h"
#include "app/proxy/haproxy/cli_session.h"
#include "base/log.h"
#include "sidecar/core.h"

namespace shoal::app {

class HaproxyWatch {
 public:
  /// All references must outlive this object.
  HaproxyWatch(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core);

  /// Call this after each iteration of the event loop.
  void poll();
  void close();

  [[nodiscard]] bool is_up() const { return core_.proxy_up(0); }
  /// Returns true if HAProxy has exited and is not back yet. A reload or a lost connection does not count.
  [[nodiscard]] bool is_gone() const { return is_gone_; }
  /// Returns HAProxy's master process, or 0 if there is none.
  [[nodiscard]] pid_t master() const { return master_; }
  /// Returns true if HAProxy runs, and cannot be asked anything because its runtime socket has been deleted.
  [[nodiscard]] bool lacks_socket() const;
  /// Returns the proxy::lines_mark() of the serving process.
  /// Returns null, and asks HAProxy, if that is not known yet.
  [[nodiscard]] const std::string* loaded_mark();

  /// Asks the master how many reloads have failed so far. Call this before a reload that is to be watched.
  void recount_failed_reloads();
  /// Returns true, once, if another reload has failed since. Call this repeatedly while HAProxy reloads. A new
  /// process ends the watch.
  [[nodiscard]] bool has_reload_failed();

 private:
  void end_master_without_worker();
  void ask_master();
  void on_master_reply(std::string_view text);
  void wake_at(Instant when) { timer_.at(earlier(timer_.deadline(), when)); }

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core& core_;
  const config::RuntimeSocket master_socket_;
  CliSession session_;
  HaproxyRequest master_request_;
  reactor::Timer timer_;  // The timer only wakes the event loop, so that poll() runs.

  std::uint64_t worker_ = 0;
  pid_t master_ = 0;
  pid_t proven_master_ = 0;  // /proc has shown that this process runs the same program as its child `worker_`.
  Instant count_workers_at_{};
  Instant workerless_since_ = kNever;
  Instant look_at_;
  bool is_gone_ = false;
  std::string mark_;
  std::uint64_t marked_worker_ = 0;  // This process has reported `mark_`.
  Instant ask_worker_at_{};
  Instant ask_master_at_{};
  std::optional<std::uint32_t> failed_reloads_;
  bool is_counting_ = false;
  bool has_new_failure_ = false;
};

}  // namespace shoal::app
