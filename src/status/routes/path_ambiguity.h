// Predicts for `shoal explain URL` whether the proxy refuses a path with 400, because a worker might read it as the
// path of a route with another protection. route/path_guards.h describes the check, and proxy/routes.lua carries it
// out.
#pragma once

#include <string_view>

#include "route/route.h"

namespace shoal::status {

/// `taken` is the route that the request takes. It is one of `routes`.
[[nodiscard]] bool is_path_ambiguous(std::string_view host_and_path, std::string_view taken,
                                     const route::Routes& routes);

}  // namespace shoal::status
