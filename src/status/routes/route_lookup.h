// Gathers what `shoal proxy` or a sidecar knows about one host and path, so that the CLI can explain how a URL is
// routed.
#pragma once

#include <string_view>

#include "admin/route_list.h"
#include "config/config.h"
#include "sidecar/routes/declared_routes.h"
#include "status/routes/route_status.h"

namespace shoal::status {

/// `all` must be the result of `report.list`. The caller must add the information about certificates and about the
/// user's custom HAProxy configuration lines to the returned lookup. `port` is the port in the Host header, or empty.
[[nodiscard]] admin::RouteLookup look_up_route(std::string_view host_and_path, std::string_view port,
                                               const admin::RouteList& all, const RouteReport& report,
                                               const sidecar::DeclaredRoutes& declared, const config::Proxy& settings);

}  // namespace shoal::status
