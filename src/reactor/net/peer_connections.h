// The TCP connections from this network namespace to one endpoint, whichever process has them, by sock_diag.
#pragma once

#include <cstdint>

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::reactor {

struct PeerConnections {
  std::uint32_t all = 0;        // 0 also when the kernel does not tell.
  std::uint32_t answering = 0;  // The peer has been heard within `quiet_for`.
  std::uint32_t stuck = 0;      // It has not, although data or a keep-alive probe waits for its answer.
  std::uint32_t aborted = 0;
};

/// `aborts`: those that do not answer are reset, and their owners get ECONNABORTED. That needs CAP_NET_ADMIN and a
/// kernel with CONFIG_INET_DIAG_DESTROY.
[[nodiscard]] PeerConnections connections_to(const Endpoint& peer, Duration quiet_for, bool aborts);

}  // namespace shoal::reactor
