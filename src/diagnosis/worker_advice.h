// What an operator is told of a worker that serves nobody: where it listens instead, and what to change.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/log.h"
#include "config/config.h"
#include "task/port_choice.h"
#include "task/readiness.h"

namespace shoal::diagnosis {

/// A ProbedPort is the port of one service, and what became of shoal's last connection to it.
struct ProbedPort {
  std::uint16_t number = 0;
  bool is_passed = false;  // shoal listens, and passes the socket on. Otherwise the worker binds the port itself.
  bool accepts = false;
  bool is_queued = false;    // The connection waits in the accept queue.
  bool is_optional = false;  // The socket is passed, but the worker may listen on a port instead.
};

/// A ListenerSurvey says where the worker's processes listen, as far as /proc shows it.
struct ListenerSurvey {
  std::vector<std::string> elsewhere{};  // These addresses and paths are not the service's port.
  int pid = 0;                           // This process listens on the first of them.
  bool has_tcp_port = false;             // They are TCP ports, and not unix sockets.
  bool is_ipv4_only = false;             // The port was reserved for IPv6, and the worker has bound it for IPv4.
  bool is_closed_by_launcher = false;    // The passed socket has not reached the server.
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

/// Logs why a running worker is not ready, and returns that. `survey` reads many files, so it is called only if the
/// probe does not explain the delay.
[[nodiscard]] WorkerTrouble say_not_ready(Log& log, const config::Worker& settings, const ReadyCheck& ready,
                                          const ProbedPort& port, const task::NotReadyYet& late,
                                          const std::function<ListenerSurvey()>& survey);
/// Its ready check, or that of a service, keeps failing for this reason.
[[nodiscard]] WorkerTrouble say_check_fails(Log& log, const config::Service& service, std::string_view reason,
                                            Duration elapsed);
/// It is ready, and nobody accepts at this service, which is not its first.
void say_nobody_accepts(Log& log, const config::Service& service, const ProbedPort& port, Duration elapsed);
/// It has ended by itself, and was never ready. `had_port`: shoal had reserved a port for it to bind.
void say_ended_early(Log& log, const config::Worker& settings, bool had_port = false);
/// Logs why none of the worker's ports is announced, and returns that. If the verdict needs no explanation, the result
/// is empty. HAProxy connects to the address `wanted`.
[[nodiscard]] WorkerTrouble say_no_port_chosen(Log& log, const config::Worker& settings,
                                               const task::PortVerdict& verdict, const task::PortLook& look,
                                               const IpAddress& wanted);

/// Returns what to do about a server that listens on one address, while HAProxy connects to another.
[[nodiscard]] const char* fix_for_listener(const IpAddress& listener, const IpAddress& wanted);

inline constexpr const char* kListenOnLoopback =
    "make the server listen on 127.0.0.1; a worker that shoal starts gets that address as {addr} and SHOAL_ADDR";

}  // namespace shoal::diagnosis
