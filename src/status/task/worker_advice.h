// Explains to the operator why a worker (the user's server process) is not serving, for example because it listens on
// the wrong port, and suggests a fix.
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

namespace shoal::status {

/// A ProbedPort is the port of one service, together with the result of shoal's last test connection to it.
struct ProbedPort {
  std::uint16_t number = 0;
  // This is true if shoal listens and passes the socket to the worker, and false if the worker binds the port itself.
  bool is_passed = false;
  bool accepts = false;
  bool is_queued = false;    // This is true if the test connection is still in the accept queue.
  bool is_optional = false;  // This is true if the worker may ignore this port and bind another one itself.
};

/// A ListenerSurvey says where the worker's processes listen, as far as /proc shows it.
struct ListenerSurvey {
  // These are the addresses and socket paths on which the worker listens, other than the service's port.
  std::vector<std::string> elsewhere{};
  int pid = 0;                // This is the ID of the process that listens on `elsewhere[0]`.
  bool has_tcp_port = false;  // This is true if `elsewhere[0]` is a TCP address rather than a Unix socket.
  bool is_ipv4_only = false;  // This is true if shoal reserved the port for IPv6, but the worker bound it for IPv4.
  // This is true if a launcher such as npm closed the passed socket before it started the server.
  bool is_closed_by_launcher = false;
};

/// A ReadyCheck is the readiness check of one service, taken from the service's own settings or from worker.ready.
struct ReadyCheck {
  config::Ready how;
  const std::string& path;
  const config::Check& check;

  /// Returns true if the check runs a command or uses a separate port, so that it does not test the service's port.
  [[nodiscard]] bool is_elsewhere() const {
    return how == config::Ready::kCommand ||
           (check.has_port() && (how == config::Ready::kHttp || how == config::Ready::kTcp));
  }
};

/// A WorkerTrouble says why a worker is not ready (`seen`), and what to change (`fix`). `fix` is empty if we have no
/// advice beyond reading the worker's output.
struct WorkerTrouble {
  std::string seen;
  std::string fix;
};

/// Returns the advice for a worker that did not become ready in time. With an HTTP readiness check we prefer `trouble`
/// to `socket_advice`, which is about the listening socket, because the check may fail even though the socket works.
[[nodiscard]] std::string advice_at_timeout(const config::Config& config, const WorkerTrouble& trouble,
                                            std::string_view socket_advice);

/// Logs and returns the reason why a running worker is not ready. `survey` reads many files in /proc, so it is called
/// only if the test connection and the HTTP status do not explain the delay.
[[nodiscard]] WorkerTrouble say_not_ready(Log& log, const config::Worker& settings, const ReadyCheck& ready,
                                          const ProbedPort& port, const task::NotReadyYet& late,
                                          const std::function<ListenerSurvey()>& survey);
/// Logs that the service's readiness check keeps failing with `reason`, and returns the same explanation.
[[nodiscard]] WorkerTrouble say_check_fails(Log& log, const config::Service& service, std::string_view reason,
                                            Duration elapsed);
/// Warns that the worker is ready, but does not accept connections for one of its additional services.
void say_nobody_accepts(Log& log, const config::Service& service, const ProbedPort& port, Duration elapsed);
/// Logs advice for a worker that exited before it became ready. `had_port` is true if shoal had reserved a port for the
/// worker to bind.
void say_ended_early(Log& log, const config::Worker& settings, bool had_port = false);
/// If a worker opens ports of its own instead of the port that shoal offers, shoal tries to choose one for HAProxy.
/// This function logs and returns the reason why none was chosen. The result is empty if `verdict` needs no
/// explanation. `wanted` is the address that HAProxy connects to.
[[nodiscard]] WorkerTrouble say_no_port_chosen(Log& log, const config::Worker& settings,
                                               const task::PortVerdict& verdict, const task::PortScan& look,
                                               const IpAddress& wanted);

/// Returns the fix for a server that listens on `listener` while HAProxy connects to `wanted`.
[[nodiscard]] const char* fix_for_listener(const IpAddress& listener, const IpAddress& wanted);

/// Describes a port that is open at `place`, where it should be closed. `obstacle` says why shoal cannot close it.
[[nodiscard]] WorkerTrouble open_port_trouble(const config::Config& config, const config::Service& service,
                                              const Endpoint& place, std::string_view obstacle);

}  // namespace shoal::status
