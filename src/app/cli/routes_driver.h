// Implements `shoal routes`, which lists or removes routes.
#pragma once

#include "app/cli/client/client.h"
#include "cli/show/routes_text.h"

namespace shoal::app {

/// If the client has an observer, the command runs against all proxies of the cluster.
[[nodiscard]] cli::Outcome run_routes(const cli::RoutesOptions& command, Client& client);

}  // namespace shoal::app
