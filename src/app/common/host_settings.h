// Loads the settings whose defaults depend on this host's addresses.
#pragma once

#include <vector>

#include "config/load.h"

namespace shoal::app {

/// Returns the addresses of the interfaces that are up, or an empty list if the interfaces cannot be read.
[[nodiscard]] std::vector<IpAddress> host_addresses();

/// Calls config::load(), and then uses this host's addresses to decide who may join by gossip. For example, a sidecar
/// with a public address and no gossip key may default to node.local, which admits only this host (see config/local.h).
[[nodiscard]] config::Loaded load_for_host(config::Sources sources);

}  // namespace shoal::app
