// Follows the redirects of a set of routes as a client would, to find those that never end.
#pragma once

#include <string>

#include "route/route.h"

namespace shoal::route {

/// Returns a route with the option `redirect` whose clients are redirected without end, or an empty string.
[[nodiscard]] std::string looping_route(const Routes& routes);

}  // namespace shoal::route
