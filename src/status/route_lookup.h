// Gathers what a proxy knows about one host and path. cli/url_verdict uses the result to explain how a URL is routed.
#pragma once

#include <string_view>

#include "admin/route_list.h"
#include "config/config.h"
#include "status/declared_routes.h"
#include "status/route_status.h"

namespace shoal::status {

/// `all` must be the list of routes that `report` produced. The result omits information about certificates and about
/// the user's custom HAProxy configuration lines, which the caller adds.
[[nodiscard]] admin::RouteLookup look_up_route(std::string_view host_and_path, const admin::RouteList& all,
                                               const RouteReport& report, const DeclaredRoutes& declared,
                                               const config::Proxy& settings);

}  // namespace shoal::status
