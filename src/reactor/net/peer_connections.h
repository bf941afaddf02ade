// Uses sock_diag to inspect the TCP connections to one endpoint, from all processes in this network namespace.
#pragma once

#include <cstdint>

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::reactor {

struct PeerConnections {
  std::uint32_t all = 0;        // This is 0 if sock_diag is unavailable.
  std::uint32_t answering = 0;  // This counts the connections that received a packet recently (see `quiet_for` below).
  // This counts the connections that received nothing recently, although they have retransmitted data or sent
  // keep-alive probes.
  std::uint32_t stuck = 0;
  std::uint32_t aborted = 0;
};

/// Counts the established connections to `peer`. If `aborts` is true, those that received nothing within `quiet_for`
/// are reset, and their owners get ECONNABORTED. Resetting needs CAP_NET_ADMIN and a kernel with
/// CONFIG_INET_DIAG_DESTROY.
[[nodiscard]] PeerConnections connections_to(const Endpoint& peer, Duration quiet_for, bool aborts);

}  // namespace shoal::reactor
