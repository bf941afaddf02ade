// `shoal routes`
#pragma once

#include <string>
#include <vector>

#include "admin/route_list.h"
#include "app/cli/control_exchange.h"
#include "cli/routes_text.h"

namespace shoal::app {

/// Returns the body of a good answer. An error's code is the command's exit code.
[[nodiscard]] Result<std::string> ask_about_routes(const std::string& socket, admin::ApiPath path,
                                                   std::string_view body = {});

[[nodiscard]] cli::Outcome run_routes(const cli::RoutesOptions& command, bool json, const config::Loaded& loaded);
/// Asks all proxies of the cluster, through the observer that listens on this socket.
[[nodiscard]] cli::Outcome run_routes_in_cluster(const cli::RoutesOptions& command, bool json,
                                                 const std::string& observer_socket);
/// None if the shoal there keeps no routes, or does not answer.
[[nodiscard]] std::vector<admin::RouteRow> routes_at(const std::string& socket);

}  // namespace shoal::app
