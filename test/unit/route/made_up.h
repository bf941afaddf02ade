// Generates random routes, route table entries and requests for tests, and models how HAProxy looks up a request in the
// route map.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "route/route_map.h"

namespace shoal::route {

/// Returns a random route. There are only a few hosts and path segments, so that routes often overlap.
inline std::string any_route(Rng& rng) {
  constexpr std::array<const char*, 4> kHosts = {"a.example.com", "b.example.com", "*.example.com", "example.com"};
  constexpr std::array<const char*, 3> kSegments = {"/api", "/apix", "/v1"};
  if (rng.one_in(12)) return std::string(kAnyHost);
  std::string route = kHosts[rng.below(kHosts.size())];
  for (std::uint64_t depth = rng.below(3); depth > 0; --depth) route += kSegments[rng.below(kSegments.size())];
  return route;
}

inline Routes any_routes(Rng& rng) {
  Routes routes;
  for (std::uint64_t count = rng.below(20); count > 0; --count) {
    const Target target{"b" + std::to_string(rng.below(30)), Options(rng.one_in(4), "")};
    routes[any_route(rng)] = target;
  }
  return routes;
}

inline Options any_options(Rng& rng) {
  constexpr std::array<const char*, 4> kPairs = {"", "a=1", "z=x%20y", "a=1 z=x%20y"};
  const bool strips = rng.one_in(2);
  return {strips, kPairs[rng.below(kPairs.size())]};
}

inline Entry any_entry(Rng& rng) {
  Entry entry{{}, static_cast<std::int64_t>(rng.below(3)), static_cast<std::int64_t>(rng.below(3))};
  if (!rng.one_in(4)) entry.target = {"b" + std::to_string(rng.below(3)), any_options(rng)};
  return entry;
}

struct AnyRequest {
  explicit AnyRequest(Rng& rng) {
    constexpr std::array<const char*, 5> kHosts = {"a.example.com", "c.example.com", "x.a.example.com", "example.com",
                                                   "localhost"};
    constexpr std::array<const char*, 5> kSegments = {"/api", "/apix", "/v1", "/API", "/"};
    host = kHosts[rng.below(kHosts.size())];
    for (std::uint64_t depth = 1 + rng.below(3); depth > 0; --depth) path += kSegments[rng.below(kSegments.size())];
  }

  /// Looks up this request in `map` as the three `map_beg` rules of the proxy's frontend do: by exact host, by wildcard
  /// host, and by "*". Returns "" if no route matches.
  [[nodiscard]] std::string value_in(const MapEntries& map) const {
    const std::size_t dot = host.find('.');
    for (const std::string& name : {host, dot == std::string::npos ? "*" : "*" + host.substr(dot), std::string("*")}) {
      const std::string sample = name + path + "/";
      // Iterating in reverse finds the longest matching prefix first.
      for (auto entry = map.rbegin(); entry != map.rend(); ++entry) {
        if (sample.starts_with(entry->first)) return entry->second;
      }
    }
    return {};
  }

  std::string host;
  std::string path;
};

}  // namespace shoal::route
