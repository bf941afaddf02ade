// Loads the settings whose defaults depend on this host's addresses.
#pragma once

#include <vector>

#include "config/load.h"

namespace shoal::app {

/// Returns the addresses of the interfaces that are up, or an empty list if the interfaces cannot be read.
[[nodiscard]] std::vector<IpAddress> host_addresses();

/// Calls config::load(), and then uses this host's addresses to decide who may join by gossip. This affects the
/// settings node.local and gossip.public_needs_key (see config/local.h).
[[nodiscard]] config::Loaded load_for_host(config::Sources sources);

}  // namespace shoal::app
