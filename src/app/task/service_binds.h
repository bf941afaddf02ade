// Finds the local addresses at which a service (one port of the user's server) gets its requests. Another server on the
// same host may have the same port at another address, and a drain must not wait for that server's connections.
#pragma once

#include <sys/types.h>

#include <vector>

#include "app/worker/service_socket.h"
#include "base/endpoint.h"
#include "reactor/net/tcp_table.h"

namespace shoal::app {

/// Returns the addresses on which the service listens. If they cannot be determined, returns an empty list, meaning all
/// addresses, because a drain that misses a request is worse than a slow drain. `announced` lists the addresses that
/// HAProxy connects to, and is empty if HAProxy connects through a port mapping, such as Docker's. `processes` lists
/// the server's processes.
[[nodiscard]] reactor::Binds binds_of(const ServiceSocket& socket, const std::vector<IpAddress>& announced,
                                      const std::vector<pid_t>& processes);

}  // namespace shoal::app
