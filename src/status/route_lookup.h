// Gathers what a proxy knows about one host and path. cli/url_verdict draws the conclusions.
#pragma once

#include <string_view>

#include "admin/route_list.h"
#include "config/config.h"
#include "status/declared_routes.h"
#include "status/route_status.h"

namespace shoal::status {

/// `all` is the report's list of routes. The caller adds what concerns certificates and the user's own lines.
[[nodiscard]] admin::RouteLookup look_up_route(std::string_view host_and_path, const admin::RouteList& all,
                                               const RouteReport& report, const DeclaredRoutes& declared,
                                               const config::Proxy& settings);

}  // namespace shoal::status
