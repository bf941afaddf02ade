// Combines the server lists of several sidecars, for `shoal servers` and `shoal explain`.
#pragma once

#include <vector>

#include "admin/servers.h"

namespace shoal::cli {

/// Returns one row for each server, whose counts are sums over all lists. A reason that only some sidecars give begins
/// with the name of one of them.
[[nodiscard]] std::vector<admin::Server> merged_servers(const std::vector<admin::SidecarServers>& lists);

}  // namespace shoal::cli
