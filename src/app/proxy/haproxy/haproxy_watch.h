// HaproxyWatch tells the proxy's sidecar what has become of a start or a reload of HAProxy. It asks each process
// once what it has loaded, so it costs nothing while the proxy is idle. It also ends a master that hangs
// without a worker, so that the parent process starts HAProxy again.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "app/common/haproxy_request.h"
#include "app/proxy/haproxy/cli_session.h"
#include "base/log.h"
#include "proxy/loader/loader.h"
#include "sidecar/core.h"

namespace shoal::app {

class HaproxyWatch {
 public:
  using OnProcess = std::function<void(proxy::Loader::Process process)>;

  /// All references must outlive this object.
  HaproxyWatch(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
               OnProcess on_process);

  /// Call this after each iteration of the event loop. A process is asked for the addresses of the servers in `lines`.
  void poll(const proxy::Lines& lines);
  void close();

  /// Returns true if HAProxy has exited and is not back yet. A reload or a lost connection does not count.
  [[nodiscard]] bool is_gone() const { return is_gone_; }
  /// Returns HAProxy's master process, or 0 if none is known. This does not depend on HAProxy's sockets.
  [[nodiscard]] pid_t master() const { return is_master_proven_ ? master_ : 0; }
  /// Returns true if HAProxy listens on the proxy's ports, but refuses connections to its runtime socket.
  [[nodiscard]] bool is_socket_dead();
  /// Has the serving process report itself once more.
  void ask_again() { asked_worker_ = 0; }

  /// Asks the master how many reloads have failed so far. Call this some time before a reload.
  void recount_failed_reloads();
  /// Call this when the master is told to reload. A new process ends the watch.
  void watch_reload();
  /// Returns true, once, if that reload has failed. Call this repeatedly while HAProxy reloads.
  [[nodiscard]] bool has_reload_failed();

 private:
  void find_master();
  void end_master_without_worker();
  void ask_worker(const proxy::Lines& lines);
  void ask_master();
  void on_master_reply(std::string_view text);
  void wake_at(Instant when) { timer_.at(earlier(timer_.deadline(), when)); }

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core& core_;
  OnProcess on_process_;
  const config::RuntimeSocket master_socket_;
  CliSession session_;
  HaproxyRequest master_request_;
  HaproxyRequest knock_;
  reactor::Timer timer_;  // The timer only wakes the event loop, so that poll() runs.

  std::uint64_t worker_ = 0;
  pid_t master_ = 0;
  bool is_master_proven_ = false;  // The parent of a worker is some other program if the master has died.
  Instant count_workers_at_{};
  Instant workerless_since_ = kNever;
  Instant look_at_;
  bool is_gone_ = false;
  std::uint64_t asked_worker_ = 0;  // This process has reported itself.
  Instant ask_worker_at_{};
  Instant ask_master_at_ = kNever;
  std::optional<std::uint32_t> failed_reloads_;
  bool is_watching_ = false;
  bool has_new_failure_ = false;
};

}  // namespace shoal::app
