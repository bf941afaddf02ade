// Reports a route that admits no client, because several lists of allowed addresses apply to it and do not overlap.
#pragma once

#include <vector>

#include "admin/findings.h"
#include "admin/route_list.h"
#include "route/router.h"

namespace shoal::status {

/// Adds a finding for the first such route. A route for which someone has written `allow=nobody` gets none.
void add_disjoint_allow_finding(const admin::RouteList& all, const route::Router& router,
                                std::vector<admin::Finding>& out);

}  // namespace shoal::status
