// What worker.socket means for the worker's other settings.
#pragma once

#include "config/load.h"

namespace shoal::config {

/// Adds errors and warnings, and sets the default of worker.on_hup. REQUIRES: the task starts a worker.
void settle_worker_socket(Loaded& loaded);

/// Returns true if worker.socket is "auto", and no other setting shows that the worker takes the passed socket.
[[nodiscard]] bool may_ignore_socket(const Config& config);
/// Returns true if worker.command or worker.env gives the worker the service's port, as a server is told what to bind.
[[nodiscard]] bool tells_port_to_bind(const Worker& worker);
/// Returns true if the user has chosen the port to which HAProxy connects, so that no other may be announced.
[[nodiscard]] inline bool has_fixed_port(const Service& service) {
  return service.listen.port != 0 || service.advertise_port.has_value();
}

}  // namespace shoal::config
