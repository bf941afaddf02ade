// Finds, in what the proxies report about their routes, the requests that have less protection than the user expects.
#pragma once

#include <optional>
#include <string>

#include "admin/route_list.h"
#include "route/options.h"

namespace shoal::cli {

/// Returns the row's options `auth` and `allow`.
[[nodiscard]] route::Options protection_of(const admin::RouteRow& row);

/// Returns the route that gets the requests of `route` in its absence, or null if they would get 404.
[[nodiscard]] const admin::RouteRow* row_below(const admin::RouteList& list, const std::string& route);

/// Returns a warning if the requests of a removed route have less protection now. `after` lists the present routes.
[[nodiscard]] std::optional<std::string> lost_protection_warning(const admin::RouteRow& removed,
                                                                 const admin::RouteList& after);

}  // namespace shoal::cli
