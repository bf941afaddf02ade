// Computes the `server` lines for the haproxy.cfg that the sidecar writes, so that a HAProxy started from that file
// routes requests like the running ones. It has no side effects. A server's state (see target.h) is written as follows:
//
//   `shoal drain`, or its version has 0% of the traffic      weight 0
//   `shoal maint`, ejected, or at 0% with --move-clients     weight 0 disabled
//   put into maintenance on HAProxy's socket                 its normal weight, disabled
//   drained on HAProxy's socket (*)                          weight 0
//   failing its health check (*)                             weight 0 disabled
//
// The states marked (*) are written only if the sidecar can restore the real state through the runtime socket after a
// reload. If a server's state differs between HAProxies, the least restrictive state is written.
#pragma once

#include <string_view>
#include <vector>

#include "haproxy/config/config_template.h"
#include "sidecar/core.h"

namespace shoal::sidecar {

/// Returns the servers to write. `present` lists the servers that are currently in the file.
[[nodiscard]] std::vector<haproxy::FileServer> file_servers(Instant now, const Core& core,
                                                            const std::vector<haproxy::FileServer>& present);

/// Returns true if the shoal-managed servers in every HAProxy are exactly `servers`. Skips any HAProxy whose server
/// table has not been read.
[[nodiscard]] bool are_loaded(const Core& core, const std::vector<haproxy::FileServer>& servers);

/// Returns true if every HAProxy has the weights that `servers` gives for `backend`, and has disabled the 0% servers
/// from which --move-clients evicts sticky clients. Skips any HAProxy whose server table has not been read.
[[nodiscard]] bool are_shares_loaded(const Core& core, const std::vector<haproxy::FileServer>& servers,
                                     std::string_view backend);

}  // namespace shoal::sidecar
