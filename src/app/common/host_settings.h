// Loads the settings whose defaults depend on this host's addresses.
#pragma once

#include <vector>

#include "config/load.h"

namespace shoal::app {

/// Returns the addresses of the interfaces that are up, or none if the kernel does not tell.
[[nodiscard]] std::vector<IpAddress> host_addresses();

/// Does what config::load does, and then completes node.local and gossip.public_needs_key (config/local.h).
[[nodiscard]] config::Loaded load_for_host(config::Sources sources);

}  // namespace shoal::app
