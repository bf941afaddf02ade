// `shoal routes`
#pragma once

#include <string>
#include <vector>

#include "admin/route_list.h"
#include "app/cli/control_exchange.h"
#include "config/cli.h"

namespace shoal::app {

[[nodiscard]] ControlOutcome run_routes(const config::Command& command, const config::Loaded& loaded);
/// Asks all proxies of the cluster, through the observer that listens on this socket.
[[nodiscard]] ControlOutcome run_routes_in_cluster(const config::Command& command, const std::string& observer_socket);
/// None if the shoal there keeps no routes, or does not answer.
[[nodiscard]] std::vector<admin::RouteRow> routes_at(const std::string& socket);

}  // namespace shoal::app
