// Parses and matches routes. A route is a host with an optional path: "app.example.com", "app.example.com/api",
// "*.example.com". A parsed route has no characters that are special in HAProxy's files or commands, so it never needs
// escaping.
//
// The parse functions return an error message that suggests a fix, or an empty string on success.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "route/options.h"

namespace shoal::route {

inline constexpr std::size_t kRouteSizeMax = 255;
/// A service's space-separated routes and their options may take at most this many bytes, because they must fit into
/// the message that announces the service to the sidecars.
inline constexpr std::size_t kAnnouncedSizeMax = 480;
inline constexpr std::size_t kRoutesMax = 10'000;
inline constexpr std::size_t kBackendsMax = 1'000;
/// This route leads to the default backend. It matches every request that no other route matches.
inline constexpr std::string_view kAnyHost = "*";
/// The names of the proxy's internal frontends and backends begin with this prefix.
inline constexpr std::string_view kReservedPrefix = "shoal_";

struct Target {
  std::string backend;
  Options options{};
  friend bool operator==(const Target&, const Target&) = default;
};
using Routes = std::map<std::string, Target, std::less<>>;

/// A Declaration holds the routes that a `shoal task` process requests for one of its backends.
struct Declaration {
  std::string routes;  // The routes are separated by spaces, and have not been validated.
  Options options{};

  /// Returns how much of kAnnouncedSizeMax the routes and their options take.
  [[nodiscard]] std::size_t announced_size() const;
  friend bool operator==(const Declaration&, const Declaration&) = default;
};

/// Parses a host name or a wildcard such as "*.example.com". `out` is in lower case and has no trailing dot.
[[nodiscard]] std::string parse_host(std::string_view text, std::string& out);
/// Parses a route into `out`, dropping any scheme and trailing slash. Rejects kAnyHost.
[[nodiscard]] std::string parse_route(std::string_view text, std::string& out);
/// Returns true if `text` is kAnyHost, or a route in the normalized form that parse_route() produces.
[[nodiscard]] bool is_route(std::string_view text);
[[nodiscard]] bool is_backend_name(std::string_view text);

[[nodiscard]] std::string_view host_of(std::string_view route);
/// Returns the path with its leading slash, or an empty string if the route has no path.
[[nodiscard]] std::string_view path_of(std::string_view route);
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

/// Returns every route that would match `url`, best match first, in HAProxy's order of precedence. The URL's scheme is
/// optional.
[[nodiscard]] std::vector<std::string> routes_matching(std::string_view url);

}  // namespace shoal::route
