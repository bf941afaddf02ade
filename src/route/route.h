// A route is a host and perhaps a path: "app.example.com", "app.example.com/api", "*.example.com". Parsing leaves only
// characters that mean nothing in HAProxy's files and commands, so a parsed route can be written anywhere as it is.
//
// The parsers return what is wrong and how to fix it, or nothing.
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
/// Of one service's routes, with a space between two, and their options: they have to fit into its announcement.
inline constexpr std::size_t kAnnouncedSizeMax = 480;
inline constexpr std::size_t kRoutesMax = 10'000;
inline constexpr std::size_t kBackendsMax = 1'000;
/// The route of the default backend. It matches every request that no other route does.
inline constexpr std::string_view kAnyHost = "*";
/// Begins the names of the proxy's own frontends and backends.
inline constexpr std::string_view kReservedPrefix = "shoal_";

/// Where a route leads.
struct Target {
  std::string backend;
  Options options{};
  friend bool operator==(const Target&, const Target&) = default;
};
using Routes = std::map<std::string, Target, std::less<>>;

/// What a task says for one of its backends.
struct Declaration {
  std::string routes;  // With a space between two. Not checked.
  Options options{};

  /// Returns how much of kAnnouncedSizeMax the routes and their options take.
  [[nodiscard]] std::size_t announced_size() const;
  friend bool operator==(const Declaration&, const Declaration&) = default;
};

/// A name or "*.NAME". `out` is in lower case, without a final dot.
[[nodiscard]] std::string parse_host(std::string_view text, std::string& out);
/// `out` has no scheme and no final slash. kAnyHost is refused.
[[nodiscard]] std::string parse_route(std::string_view text, std::string& out);
/// It is kAnyHost, or just what parse_route gives.
[[nodiscard]] bool is_route(std::string_view text);
[[nodiscard]] bool is_backend_name(std::string_view text);

[[nodiscard]] std::string_view host_of(std::string_view route);
/// Empty, or it begins with a slash.
[[nodiscard]] std::string_view path_of(std::string_view route);
/// "*.example.com" for "app.example.com".
[[nodiscard]] std::string wildcard_of(std::string_view host);
/// The host is one of the domains, or below one.
[[nodiscard]] bool is_under(std::string_view host, std::span<const std::string> domains);
/// The backend of a task that names none: "app.example.com:api". Different routes give different names.
[[nodiscard]] std::string backend_name_of(std::string_view route);
/// Returns the target with those options that apply to this route: one without a path has no prefix to strip.
[[nodiscard]] Target target_for(std::string_view route, std::string_view backend, const Options& options);
[[nodiscard]] std::string joined_routes(std::span<const std::string> routes);

/// The routes that match a request for this URL, best first, as HAProxy chooses. The scheme may be left out.
[[nodiscard]] std::vector<std::string> routes_matching(std::string_view url);

}  // namespace shoal::route
