// Releases of HAProxy whose load balancing breaks when servers come and go at run time.
#pragma once

#include <string_view>

namespace shoal::haproxy {

/// What is wrong with `balance ALGORITHM` in the release of this `Version:`, and what to do. Empty: nothing known.
[[nodiscard]] std::string_view fault_of_balance(std::string_view version, std::string_view algorithm);
/// This release may place servers on the ring of a consistent hash otherwise than ServerId expects, so that a restarted
/// task gets other keys. `hash-key addr-port` avoids that.
[[nodiscard]] bool hashes_ids_twice(std::string_view version);
/// `nbsrv` is 0 for every backend once a process of this release has been told to stop.
[[nodiscard]] bool counts_no_servers_while_stopping(std::string_view version);

}  // namespace shoal::haproxy
