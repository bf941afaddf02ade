// Loads the settings whose defaults depend on this host's files, and lists its addresses.
#pragma once

#include <vector>

#include "config/load.h"

namespace shoal::app {

/// Returns the addresses of the interfaces that are up, or an empty list if the interfaces cannot be read.
[[nodiscard]] std::vector<IpAddress> host_addresses();

/// Calls config::load(), and adds what a token or the saved secrets imply (see app/common/trust_settings.h).
[[nodiscard]] config::Loaded load_for_host(config::Sources sources);

}  // namespace shoal::app
