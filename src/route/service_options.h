// Gives every route the limits and headers of its service (OptionSpec::is_of_service), however the route came about.
// From the weakest to the strongest, a value comes from:
//
//   1. the options that the tasks declare for all their routes, if they do not claim this one
//   2. the routes of the same backend that would otherwise get the requests, from the widest to the narrowest
//   3. the route itself, whose value may be "off"
//
// Headers add up in that order.
#pragma once

#include "route/demand_index.h"
#include "route/route.h"

namespace shoal::route {

/// `routes` still have the value "off". `fixed` are the routes as the settings have them.
void inherit_service_options(const Routes& fixed, const DemandIndexes& demands, Routes& routes);

}  // namespace shoal::route
