// Lists the TCP ports on which a worker (the user's server process) listens, with what is known about each.
#pragma once

#include <cstdint>

#include "app/worker/service_ports.h"
#include "app/worker/worker_notify.h"
#include "config/config.h"
#include "task/port_choice.h"

namespace shoal::app {

struct ScannedWorker {
  WorkerFamily family;
  Endpoint given;                   // This is the address of the socket or reserved port that the worker was given.
  std::uint64_t passed_inode = 0;   // This is 0 if the worker has not inherited a socket.
  std::uint16_t offered_port = 0;   // This is the port that shoal has put in $PORT.
  IpAddress wanted;                 // HAProxy connects to this address.
  std::uint16_t previous_port = 0;  // Another worker of the task may listen on this port too.
};

[[nodiscard]] ScannedWorker scanned_worker(const WorkerFamily& family, const GenerationPorts& ports,
                                           const IpAddress& advertised);

/// Reads a file of /proc for every process on the machine. `has_touched_socket` says whether the passed socket's
/// options have changed.
[[nodiscard]] task::PortScan scan_ports(const config::Config& config, const ScannedWorker& worker,
                                        bool has_touched_socket = false);

/// Returns the address at which to probe a port that the worker has opened by itself.
[[nodiscard]] Endpoint address_to_probe(const ScannedWorker& worker, const task::OpenPort& port);

/// Returns true if a port that does not respond to HTTP/1.1 cannot be the port of the task's first service.
[[nodiscard]] bool needs_http(const config::Config& config);

}  // namespace shoal::app
