// Finds the routes through which clients reach a worker's protected pages without their protection. The proxy protects
// the path that a client sends, but a worker sees only what is left after stripping, and serves every host alike. So
// the routes of a backend are compared by the path that the worker gets:
//
//   route           options             the worker gets
//   a.com/api       strip auth=staff    /secret for a.com/api/secret
//   a.com/health    strip auth=off      /secret for a.com/health/secret
//
// Such a route is reported and not closed, because a worker may tell the two apart by Host or X-Forwarded-Prefix.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "route/route.h"

namespace shoal::route {

struct Exposure {
  std::string route;
  std::string guarded;  // This route has the protection that `route` lacks.
  std::string example;  // Clients reach protected pages at or below this host and path.
  std::string fix;
};

/// Returns true if the options give auth or allow the value "off".
[[nodiscard]] bool has_exemption(const Options& options);

/// Returns at most one exposure for each route. `routes` have the protection that they inherit, and `fixed` are the
/// routes of the settings. `is_exempt` says whether a route was written with an exemption.
[[nodiscard]] std::vector<Exposure> exposures_in(const Routes& routes, const Routes& fixed,
                                                 const std::function<bool(const std::string&)>& is_exempt);

}  // namespace shoal::route
