// Checks the worker's settings against worker.socket, which determines whether the worker inherits a listening socket
// from shoal or binds a port itself. The worker is the user's server, and the task is its parent process.
#pragma once

#include "config/load.h"

namespace shoal::config {

/// Adds errors for conflicting settings to `loaded`, and sets the default of worker.on_hup.
/// REQUIRES: the task starts its own worker, instead of attaching to a running server.
void settle_worker_socket(Loaded& loaded);

/// Returns true if worker.socket is "auto", and no other setting indicates that the worker uses the inherited socket.
[[nodiscard]] bool may_ignore_socket(const Config& config);
/// Returns true if worker.command or worker.env tells the worker to bind the service's port, as in `--port {port}`.
[[nodiscard]] bool tells_port_to_bind(const Worker& worker);
/// Returns true if the user has chosen the port that HAProxy connects to. The task must then announce exactly that
/// port.
[[nodiscard]] inline bool has_fixed_port(const Service& service) {
  return service.listen.port != 0 || service.advertise_port.has_value();
}

}  // namespace shoal::config
