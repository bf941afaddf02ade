// Implements `shoal routes`, which lists or removes routes.
#pragma once

#include <string>
#include <vector>

#include "admin/route_list.h"
#include "app/cli/control_exchange.h"
#include "cli/show/routes_text.h"

namespace shoal::app {

/// Returns the body of a 200 response. On failure, Error::code is the command's exit code.
[[nodiscard]] Result<std::string> ask_about_routes(const std::string& socket, admin::ApiPath path,
                                                   std::string_view body = {});

[[nodiscard]] cli::Outcome run_routes(const cli::RoutesOptions& command, bool json, const config::Loaded& loaded);
/// Runs the command against all proxies. `observer_socket` belongs to a helper that queries the cluster without joining
/// it.
[[nodiscard]] cli::Outcome run_routes_in_cluster(const cli::RoutesOptions& command, bool json,
                                                 const std::string& observer_socket);
/// Returns an empty list if the shoal at `socket` does not manage routes or does not respond.
[[nodiscard]] std::vector<admin::RouteRow> routes_at(const std::string& socket);

}  // namespace shoal::app
