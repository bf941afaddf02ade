// Decides the order in which HAProxy tries the variants of a route, which differ only in their conditions.
//
// An exact variant normally comes first, and then the one with more headers. But a token allows all variants of its
// routes, and must not take another service's requests with them. So a variant that its token does not name comes after
// the variants of other backends, unless those are unnamed too and younger. For a token that names only shop.test:
//
//   shop.test[x-tenant:acme]                     belongs to another service, and is tried first
//   shop.test[host:shop.test][x-tenant:acme]     gets no request
//   shop.test/[exact]                            gets the requests for / that lack the header of acme
#pragma once

#include <string_view>
#include <vector>

#include "route/route.h"

namespace shoal::route {

using RouteRefs = std::vector<const Routes::value_type*>;

/// Returns the routes to try for a request, best match first. `rows` are the members of `routes` that have one host and
/// path, and are all exact or all not. The result also has the routes that are not exact but rank above an exact one.
[[nodiscard]] RouteRefs in_order_of_trial(const Routes& routes, RouteRefs rows);

/// Returns true if the route has conditions on headers, and is tried before another backend's exact route for its path.
[[nodiscard]] bool precedes_exact_route(const Routes& routes, std::string_view route);

/// Returns true if `other` is another variant of the same route, and matches every request that `route` matches.
[[nodiscard]] bool narrows_variant(std::string_view route, std::string_view other);

/// Returns the routes that differ from `place` only by having conditions on headers.
[[nodiscard]] RouteRefs header_variants_of(const Routes& routes, std::string_view place);

}  // namespace shoal::route
