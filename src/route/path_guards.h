// Keeps a request from getting around a route's protection by spelling its path differently.
//
// HAProxy routes by the path as it was sent, and passes that path on. Suppose that app.example.com/admin needs a
// password and app.example.com does not. A request for //admin, /%61dmin or /Admin then takes the open route, but the
// worker may well answer it with the page /admin.
//
// PathGuards finds the routes that could be misused in this way. For a request that takes such a route with an unusual
// path, proxy/routes.lua works out the path's canonical form. It refuses the request if that form belongs to a route
// with another protection, or if the path has a ".." segment.
//
// The route www.example.com may lead to the same worker, while another service has www.example.com/admin. No request
// for that path then reaches the worker, but one for //admin does. The script refuses those too (Target::ceded).
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "route/route_map.h"

namespace shoal::route {

/// Returns the simplest path that a web server might take `path` for, without a final slash. The function
/// canonical_path in proxy/routes.lua must give the same result.
[[nodiscard]] std::string canonical_path(std::string_view path);
/// Returns a short text that is equal for equal protections, or an empty string if the options have no protection. For
/// the guards of paths, the option rate_limit counts as a protection too.
[[nodiscard]] std::string protection_id(const Options& options);
/// Returns true if the guards of `part`, which has no wildcards, may affect those of the wildcards in `rest`, or be
/// affected by them.
[[nodiscard]] bool may_share_guards(const Routes& part, const Routes& rest);

class PathGuards {
 public:
  /// `routes` must outlive this object.
  explicit PathGuards(const Routes& routes);

  /// Returns what routes.lua needs to check a request for the route, or an empty string if no check is needed. The text
  /// is "WHEN:HOST:LENGTH:PROTECTION:CONFINED". WHEN is "always", or "odd" if only unusual paths need the check. LENGTH
  /// is that of the route's canonical key. CONFINED is "confined" if ".." is refused even on a host without protected
  /// routes.
  [[nodiscard]] std::string check_of(std::string_view route, const Target& target) const;
  /// Adds the entries ":protected:HOST/ 1" and ":path:HOST/CANONICAL-PATH/ LENGTH:PROTECTION" for each protected route,
  /// and ":ceded:HOST:LENGTH:HOST/CANONICAL-PATH/ 1" for each path that a route has ceded.
  void add_entries(MapEntries& out) const;

 private:
  /// A Neighbourhood sums up the routes that compete for the requests of a host, or that lead to one backend.
  struct Neighbourhood {
    std::string protection{};  // This is the id of one of their protections.
    bool has_several_protections = false;
    // True if even a path of small letters and single slashes may be another spelling of a protected route.
    bool needs_every_path_checked = false;

    void add(const Neighbourhood& other);
  };

  [[nodiscard]] std::string host_and_length_of(std::string_view route) const;

  const Routes& routes_;
  std::map<std::string_view, Neighbourhood> by_host_;     // Holds only hosts that have a protected route nearby.
  std::map<std::string_view, Neighbourhood> by_backend_;  // Holds only backends that have a protected route.
};

}  // namespace shoal::route
