// Parses and matches routes. A route is a host with an optional path, and optional conditions in brackets:
//
//   app.example.com/api                 this path, and all paths below it
//   app.example.com/api[exact]          only this path
//   app.example.com[x-canary:yes]       only requests with this header
//   *.example.com, **.example.com       hosts with one more label, or with any number of them
//   */api                               any host
//
// A parsed route has no characters that are special in HAProxy's files or commands, so it never needs escaping.
//
// The parse functions return an error message that suggests a fix, or an empty string on success.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "route/options.h"
#include "route/permit.h"

namespace shoal::route {

inline constexpr std::size_t kRouteSizeMax = 255;
/// A service's space-separated routes and their options may take at most this many bytes, because they must fit into
/// the message that announces the service to the sidecars.
inline constexpr std::size_t kAnnouncedSizeMax = 480;
inline constexpr std::size_t kRoutesMax = 10'000;
inline constexpr std::size_t kBackendsMax = 1'000;
/// This is the default route. It matches every request that no other route matches.
inline constexpr std::string_view kAnyHost = "*";
inline constexpr std::string_view kExactMark = "[exact]";
/// At most this many routes may differ only in their headers, because they share one entry in HAProxy's map.
inline constexpr std::size_t kHeaderRoutesMax = 16;
/// The names of the proxy's internal frontends and backends begin with this prefix.
inline constexpr std::string_view kReservedPrefix = "shoal_";

struct Target {
  std::string backend;
  Options options{};
  Sponsor sponsor{};  // Only the targets in the route table have a sponsor.
  // Router::in_force() sets this to the Unix time of the claim if the sponsor does not name the route
  // (variant_order.h).
  std::int64_t unnamed_since_ms = 0;
  // Router::in_force() sets these two. `original` names the route of which this one is a copy with another protection.
  // `ceded` has the protected paths below this route that other routes take (path_guards.h), each with its host.
  std::string original{};
  std::set<std::string> ceded{};
  bool lacks_headers = false;  // True if the route in force has no room for all the headers of its service.
  friend bool operator==(const Target&, const Target&) = default;
};
using Routes = std::map<std::string, Target, std::less<>>;

/// A Declaration holds the routes that a `shoal task` process requests for one of its backends.
struct Declaration {
  std::string routes;  // The routes are separated by spaces, and have not been validated.
  Options options{};

  /// Returns how much of kAnnouncedSizeMax the routes and their options take.
  [[nodiscard]] std::size_t announced_size() const;
  [[nodiscard]] bool empty() const { return routes.empty() && options.pairs().empty(); }
  /// Returns true if the task must get no requests from a HAProxy that does not apply its options.
  [[nodiscard]] bool is_protected() const { return options.is_protected(); }
  friend bool operator==(const Declaration&, const Declaration&) = default;
};

/// Parses a host name or a wildcard such as "*.example.com". `out` is in lower case and has no trailing dot.
[[nodiscard]] std::string parse_host(std::string_view text, std::string& out);
/// Parses a route into `out`, dropping any scheme. Only an exact route keeps a trailing slash.
[[nodiscard]] std::string parse_route(std::string_view text, std::string& out);
/// Returns true if `text` is a route in the normalized form that parse_route() produces.
[[nodiscard]] bool is_route(std::string_view text);
[[nodiscard]] bool is_backend_name(std::string_view text);

[[nodiscard]] std::string_view host_of(std::string_view route);
/// Returns the path with its leading slash, or an empty string if the route has no path.
[[nodiscard]] std::string_view path_of(std::string_view route);
[[nodiscard]] bool is_exact(std::string_view route);
/// Returns the route without its conditions on headers.
[[nodiscard]] std::string_view without_headers(std::string_view route);
/// Returns the plain route of which `route` is a variant, or else `route` itself.
[[nodiscard]] std::string_view without_conditions(std::string_view route);
/// Returns the route's conditions on headers, which are the last part of its text. The result is empty if it has none.
[[nodiscard]] std::string_view header_conditions(std::string_view route);
/// Returns the route's path, followed by kExactMark if the route is exact.
[[nodiscard]] std::string_view path_with_mark(std::string_view route);
/// Returns the headers that the route requires, each as "name:VALUE".
[[nodiscard]] std::vector<std::string> headers_of(std::string_view route);
/// Returns true if a request with these headers meets the route's conditions on headers.
[[nodiscard]] bool needs_only(const std::vector<std::string>& headers, std::string_view route);
/// Returns true if only `shoal proxy` can match the route. The frontend that the manual gives for haproxy.route_map
/// knows neither conditions, nor routes for any host, nor wildcards for several labels.
[[nodiscard]] bool needs_proxy(std::string_view route);
/// Returns true if the path has a segment such as ":id". Web frameworks take that for a parameter, but a route does
/// not.
[[nodiscard]] bool has_parameter(std::string_view route);
/// Returns the name that the route needs a certificate for, or an empty string if the route is for any host.
[[nodiscard]] std::string_view certificate_host_of(std::string_view route);
/// Returns the hosts of all routes that can match the requests for `host`, best match first. `host` may be a wildcard.
[[nodiscard]] std::vector<std::string> hosts_covering(std::string_view host);
/// Returns "*.example.com" for "app.example.com".
[[nodiscard]] std::string wildcard_of(std::string_view host);
/// Returns true if `host` is one of `domains` or a subdomain of one of them.
[[nodiscard]] bool is_under(std::string_view host, std::span<const std::string> domains);
/// Derives a backend name for a task that specifies only a route: "app.example.com/api" gives "app.example.com:api".
/// Different routes give different names.
[[nodiscard]] std::string backend_name_of(std::string_view route);
/// Builds the target for `route`. Drops the option to strip the path prefix if the route has no path.
[[nodiscard]] Target target_for(std::string_view route, std::string_view backend, const Options& options);
[[nodiscard]] std::string joined_routes(std::span<const std::string> routes);

/// Returns every route that would match `url`, best match first, in HAProxy's order of precedence. Routes with
/// conditions on headers are left out. The URL's scheme is optional.
[[nodiscard]] std::vector<std::string> routes_matching(std::string_view url);
/// Returns every route that would match all requests of `route`, best match first. Routes with conditions on headers
/// are left out.
[[nodiscard]] std::vector<std::string> routes_covering(std::string_view route);

}  // namespace shoal::route
