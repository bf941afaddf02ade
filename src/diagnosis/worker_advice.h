// What an operator is told of a worker that serves nobody: where it listens instead, and what to change.
#pragma once

#include <string>

#include "app/worker/worker_notify.h"
#include "base/endpoint.h"
#include "base/log.h"
#include "config/config.h"
#include "task/readiness.h"

namespace shoal::app {

/// A worker that should serve at `port`.
struct WatchedWorker {
  WorkerFamily family;
  int listener_fd = -1;  // Passed on to it; -1: it binds the port itself.
  Endpoint port;
};

/// How one service is found ready: by its own settings, or by worker.ready.
struct ReadyCheck {
  config::Ready how;
  const std::string& path;
  const config::Check& check;

  /// It says nothing of the service's own port.
  [[nodiscard]] bool is_elsewhere() const {
    return how == config::Ready::kCommand ||
           (check.has_port() && (how == config::Ready::kHttp || how == config::Ready::kTcp));
  }
};

/// Why a worker is not ready, and what to change. Without a fix nothing better is known than the worker's own output.
struct WorkerTrouble {
  std::string seen;
  std::string fix;
};

/// Returns the advice for a worker that was not ready in time. One that fails an HTTP check may well accept
/// connections, so what the check has found comes before `socket_advice`.
[[nodiscard]] inline std::string advice_at_timeout(const config::Worker& settings, const WorkerTrouble& trouble,
                                                   std::string_view socket_advice) {
  const bool is_checked = settings.ready == config::Ready::kHttp && !trouble.seen.empty();
  return is_checked ? trouble.seen + "; " + trouble.fix : std::string(socket_advice);
}

/// Looks at the worker's sockets.
[[nodiscard]] task::Doubt doubt_about(const WatchedWorker& worker);
/// It runs, and is not ready. `accepts`, `is_queued`: of the last connection that was made to it. Gives back what it
/// has said.
[[nodiscard]] WorkerTrouble say_not_ready(Log& log, const config::Worker& settings, const ReadyCheck& ready,
                                          const WatchedWorker& worker, const task::NotReadyYet& late, bool accepts,
                                          bool is_queued);
/// Its ready check, or that of a service, keeps failing for this reason.
[[nodiscard]] WorkerTrouble say_check_fails(Log& log, const config::Service& service, std::string_view reason,
                                            Duration elapsed);
/// It is ready, and nobody accepts at this service, which is not its first.
void say_nobody_accepts(Log& log, const config::Service& service, const WatchedWorker& worker, Duration elapsed,
                        bool is_queued);
/// It has ended by itself, and was never ready.
void say_ended_early(Log& log, const config::Worker& settings);

/// Returns what to do about a server that listens on one address, while HAProxy connects to another.
[[nodiscard]] const char* fix_for_listener(const IpAddress& listener, const IpAddress& wanted);

/// Returns the sockets that listen on this port at all of the host's addresses, as in "0.0.0.0:3000, [::]:3000". A
/// socket on a single other address is left out, because it may belong to another program.
[[nodiscard]] std::string wildcard_listeners_at(std::uint16_t port);
inline constexpr const char* kListenOnLoopback =
    "make the server listen on 127.0.0.1; a worker that shoal starts gets that address as {addr} and SHOAL_ADDR";

/// Warns if the server of a local task has bound its port on all addresses.
void say_if_not_local(Log& log, const WatchedWorker& worker);

}  // namespace shoal::app
