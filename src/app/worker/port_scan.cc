#include "app/worker/port_scan.h"

#include <algorithm>

#include "config/worker_socket.h"
#include "reactor/net/listener.h"
#include "reactor/process/process_info.h"
#include "reactor/process/worker_sockets.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

struct PortReach {
  bool reaches_worker = false;
  bool reaches_stranger = false;
};

/// Determines whether HAProxy's connections to `wanted` would reach the worker, another program, or both.
PortReach reach_at(const Endpoint& wanted, const reactor::WorkerSockets& sockets) {
  // Behind NAT, connections arrive at some address of this host other than loopback.
  const bool is_direct = wanted.addr.is_loopback() || reactor::is_own_address(wanted.addr);
  PortReach reach;
  static_cast<void>(reactor::each_listener_at(wanted.port, [&](const reactor::PortListener& listener) {
    if (is_direct ? !listener.takes(wanted.addr) : listener.address.unmapped().is_loopback()) return;
    (sockets.holds(listener.inode) == reactor::Holds::kNo ? reach.reaches_stranger : reach.reaches_worker) = true;
  }));
  return reach;
}

/// Returns the process's command line and environment as one string. A server that sets its process title overwrites
/// both in /proc, so the command and variables with which shoal started the worker are appended.
std::string arguments_and_environment(const config::Worker& settings, pid_t pid) {
  std::string words = reactor::text_of(pid, "cmdline") + " - " + reactor::text_of(pid, "environ");
  words.append(" PORT=").append(reactor::environment_variable("PORT").value_or(""));
  for (const std::string& word : settings.env) words.append(" ").append(word);
  for (const std::string& word : settings.command) words.append(" ").append(word);
  return words;
}

bool is_port_of_check(const config::Config& config, std::uint16_t port) {
  const config::Service& service = config.task.services[0];
  return port == config.worker.ready_check.port || port == config.worker.health_check.port ||
         port == service.ready_check.port || port == service.health_check.port;
}

}  // namespace

task::PortScan scan_ports(const config::Config& config, const ScannedWorker& worker, bool has_touched_socket) {
  const std::vector<pid_t> processes = worker.family.processes();
  const reactor::WorkerSockets sockets(processes);
  const std::uint64_t passed = worker.passed_inode;
  task::PortScan look;
  look.has_touched_socket = has_touched_socket && sockets.holds(passed) != reactor::Holds::kNo;
  for (const pid_t pid : processes) look.processor_time += reactor::processor_time_of(pid);
  const auto is_known = [&look](std::uint16_t port) {
    return std::any_of(look.ports.begin(), look.ports.end(), [port](const auto& one) { return one.at.port == port; });
  };
  for (const reactor::ListeningSocket& listener : sockets.listeners(passed)) {
    const std::uint16_t port = listener.at.port;
    if (!listener.path.empty() || is_known(port)) continue;
    const PortReach reach = reach_at({worker.wanted, port}, sockets);
    task::PortHint hint = task::hint_about(port, arguments_and_environment(config.worker, listener.pid));
    if (is_port_of_check(config, port) || config::tells_port_to_bind(config.worker)) {
      hint = std::max(hint, task::PortHint::kNoService);
    }
    // Rule out a port on which another program listens too. The previous worker's port is exempt, because the other
    // listener may be that worker (SO_REUSEPORT).
    if (reach.reaches_stranger && port != worker.previous_port) hint = task::PortHint::kNoService;
    // If no file descriptor was found, the socket was attributed to the worker only by its user ID, which is
    // unreliable.
    if (listener.descriptor < 0) hint = task::PortHint::kNoService;
    look.ports.push_back({.at = listener.at,
                          .hint = hint,
                          .is_ephemeral = reactor::is_ephemeral_port(port),
                          .is_reachable = reach.reaches_worker,
                          .has_socket = sockets.holds(listener.pid, passed) != reactor::Holds::kNo,
                          .pid = listener.pid});
  }
  // /proc hides the sockets of a worker that runs as another user. Assume that a listener on the port offered in $PORT
  // is the worker, because no other program was given that number.
  const Endpoint offered{worker.wanted, worker.offered_port};
  if (!sockets.are_all_seen() && !is_known(offered.port) && reach_at(offered, sockets).reaches_worker) {
    look.ports.push_back({.at = offered});
  }
  return look;
}

Endpoint address_to_probe(const ScannedWorker& worker, const task::OpenPort& port) {
  // Prefer a specific address. A wildcard address is probed on loopback first, where another program may have the same
  // port.
  if (port.at.addr.unmapped().is_unspecified()) return {worker.given.addr, port.at.port};
  return {reactor::is_own_address(worker.wanted) ? worker.wanted : port.at.addr, port.at.port};
}

bool needs_http(const config::Config& config) {
  const config::Service& service = config.task.services[0];
  return service.speaks_tls() || (!service.routes.empty() && !service.speaks_http2());
}

ScannedWorker scanned_worker(const WorkerFamily& family, const GenerationPorts& ports, const IpAddress& advertised) {
  const Endpoint& given = ports.given[0].bound();
  return {.family = family,
          .given = given,
          .passed_inode = reactor::inode_of(ports.given[0].listener()),
          .offered_port = ports.offered ? ports.offered->bound().port : given.port,
          .wanted = given.addr.is_unspecified() ? advertised : given.addr};
}

}  // namespace shoal::app
