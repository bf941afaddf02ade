// Works out which routes a task's declaration claims. Some options make routes of their own:
//
//   routes   app.example.com/api
//   options  match=exact redirect_from=www.example.com timeout=5m
//
//   claims   app.example.com/api[exact]   timeout=5m
//            www.example.com/api[exact]   redirect_to=app.example.com
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "route/route.h"

namespace shoal::route {

struct ClaimedRoute {
  std::string route;
  Options options;  // These options are valid, and apply to this one route.
};

struct Claims {
  std::vector<ClaimedRoute> routes;
  Options shared;  // The service has these options for all its routes.
  // If an option is invalid, this says why. `routes` is then empty, because the option may have been a protection.
  std::string option_fault{};
  std::string route_fault{};  // If a route is invalid, this says why. The other routes are claimed all the same.
};

[[nodiscard]] Claims claims_of(const Declaration& declaration);
/// Returns the options with which the route is claimed, or null if it is not claimed.
[[nodiscard]] const Options* options_of(const Claims& claims, std::string_view route);
/// Is like options_of(), but returns the shared options for a route that is not claimed, such as the default route.
[[nodiscard]] const Options& options_for(const Claims& claims, std::string_view route);
/// Returns true if the route has a protection that the service's other routes lack. Until such a route is granted, a
/// wider route of the same task would get its requests without that protection.
[[nodiscard]] bool has_own_protection(const ClaimedRoute& claimed, const Claims& claims);
[[nodiscard]] bool has_own_protection(std::string_view route, const Claims& claims);
/// Returns a text that is equal for two tasks only if they need the same protection, and empty if the task needs none.
[[nodiscard]] std::string protection_signature(const Claims& claims);
/// Returns the options that decide a route's protection, including those with the value "off".
[[nodiscard]] Options stated_protection(const Options& options);
/// Appends to `out` the route that a user has written as `text`, narrowed by the options match and match_header,
/// followed by the routes that redirect to it. Returns an error message, or an empty string on success.
[[nodiscard]] std::string add_claims(std::string_view text, const Options& options, std::vector<ClaimedRoute>& out);
/// Returns "the route ROUTE WHAT" for a message. The route is shortened, and need not be valid.
[[nodiscard]] std::string about_route(std::string_view route, std::string_view what);

}  // namespace shoal::route
