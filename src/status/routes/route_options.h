// Describes what the options of a route mean at one proxy or sidecar, for `shoal routes` and the reports that rest on
// it.
#pragma once

#include "admin/route_list.h"
#include "route/router.h"

namespace shoal::status {

/// Fills in the fields of `row` that depend on the route's options. `row.state` must be set. It is changed if HAProxy
/// answers the route's requests itself, whatever the state of the backend's tasks.
void describe_options(const route::Options& options, const route::Rules& rules, admin::RouteRow& row);

/// Notes that HAProxy answers all of the route's requests with 503. `fault` gives the reason and the fix.
void close_route(std::string fault, admin::RouteRow& row);

}  // namespace shoal::status
