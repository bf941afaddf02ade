// Passes a route's protection (the options auth and allow) on to the narrower routes of the same backend. Otherwise a
// route that only raises the limit of uploads under /admin/upload would take them out from under the password of
// /admin.
//
// Several routes of a backend may match a request. For each of the two options, the best match that has a value
// decides, and that value may be "off". The best match that has a value in the proxy's settings applies as well, so no
// task can weaken it.
//
// A route with conditions on headers, such as a canary's, also inherits from the route that it narrows, whatever the
// backend of that route.
//
// A route can also take only a part of a protected route's requests, as a.example.com does of *.example.com/admin. It
// then gets a copy for that part, a.example.com/admin, which has the protection. A host with a value of its own keeps
// that value there, unless it only repeats the value of *.example.com, as it does if the whole service has one.
// same_pages.h then adds the protection that other routes have for the same pages.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "route/demand_index.h"
#include "route/route.h"
#include "route/variant_order.h"

namespace shoal::route {

/// Tightens the options of `routes`, in which "off" is still a value, and adds the copies. `routes` begin as a copy of
/// `stated`. `fixed` are the routes as the settings have them.
void inherit_protection(const Routes& fixed, const DemandIndexes& demands, const Routes& stated, Routes& routes);
/// Returns the backend's routes that match all requests of `route`, best match first. That route need not exist.
[[nodiscard]] RouteRefs backend_routes_covering(const Routes& routes, std::string_view route, std::string_view backend);
[[nodiscard]] Options only_option(std::string_view name, const Options& options);
/// Returns the routes of the same host that get the requests for `place`, depending on their headers.
[[nodiscard]] RouteRefs routes_taking(const Routes& routes, std::string_view place);
/// Returns false if copies of these routes for one path would rank differently than the routes do.
[[nodiscard]] bool can_be_copied(const RouteRefs& takers);
/// Returns a target for `route` that treats its requests as the wider `original` does.
[[nodiscard]] Target narrowed_copy(const Routes::value_type& original, std::string_view route);
/// Returns the route in `fixed` whose value for the protecting `option` applies to `route` whatever its tasks say, or
/// null if there is none.
[[nodiscard]] const Routes::value_type* demanding_setting(const Routes& fixed, std::string_view route,
                                                          std::string_view backend, std::string_view option);
/// Returns the best match without headers for the requests of `route`, which need not exist. Returns null if none does.
[[nodiscard]] const Routes::value_type* serving_route(const Routes& routes, std::string_view route);
/// Returns a.example.com/admin if `wildcards` has *.example.com/admin, and `route` is the one among `routes` that gets
/// the requests for that path, as a.example.com does.
[[nodiscard]] std::vector<std::string> paths_taken_from_wildcards(const Routes& wildcards, const Routes& routes,
                                                                  std::string_view route);
/// Returns the route that gets the requests of `route` if they lack its headers. Returns null if there is none, or if
/// `route` requires no headers.
[[nodiscard]] const Routes::value_type* narrowed_route(const Routes& routes, std::string_view route);

}  // namespace shoal::route
