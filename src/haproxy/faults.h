// Identifies HAProxy releases with bugs that affect servers added and removed at run time.
#pragma once

#include <string_view>

namespace shoal::haproxy {

/// Returns a description of a known bug in `balance ALGORITHM`, with a workaround, or an empty string if none is known.
/// `version` is the `Version:` field of `show info`.
[[nodiscard]] std::string_view fault_of_balance(std::string_view version, std::string_view algorithm);
/// Returns true if this release may have a bug that changes how server IDs map to the consistent-hash ring. ServerId
/// chooses IDs so that a restarted task keeps its place on the ring, and the bug defeats that. `hash-key addr-port`
/// avoids the problem.
[[nodiscard]] bool hashes_ids_twice(std::string_view version);
/// Returns true if this release reports `nbsrv` as 0 for every backend once the process is stopping.
[[nodiscard]] bool counts_no_servers_while_stopping(std::string_view version);

}  // namespace shoal::haproxy
