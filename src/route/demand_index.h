// DemandIndex answers, for the routes of one backend, what the demands of that backend's tasks ask of each route (see
// demands.h). A backend may have thousands of routes and as many different demands, so equal options are applied once.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "route/claims.h"

namespace shoal::route {

class DemandIndex {
 public:
  /// Adds what one declaration claims. Add the oldest declaration first. If `only_tightens` is true, oldest_for()
  /// ignores the declaration.
  void add(const Claims& claims, bool has_routes, bool only_tightens);
  /// Adds only the protection of a declaration.
  void add_protection(const Claims& claims);

  /// Returns what the oldest demand asks for a route that the settings assign to the backend.
  [[nodiscard]] Options oldest_for(std::string_view route) const;
  /// Returns the limits and headers that the oldest demand has for all its routes, unless a demand claims this one.
  [[nodiscard]] Options common_for(std::string_view route) const;
  /// Makes the options of one of the backend's routes at least as strict as each demand.
  void tighten(std::string_view route, Options& options) const;
  /// Returns true if a demand has claimed the route, and has no value for this option there.
  [[nodiscard]] bool is_claimed_without(std::string_view route, std::string_view option) const;

 private:
  /// A Spread is a set of options that some demands extend to routes that they have not claimed.
  struct Spread {
    Options options;
    std::size_t demands = 0;
    // This counts, for each route, those of the demands that have claimed it, and so have their own options for it.
    std::map<std::string, std::size_t, std::less<>> claims{};
  };

  void add_spread(std::string_view path, const Options& options, const Claims& claims);

  std::map<std::string, std::vector<Options>, std::less<>> by_route_;
  std::map<std::string, Options, std::less<>> oldest_;  // This has, for each route, the options of its oldest claim.
  // A spread applies to the routes under the path that is its first key, on any host. The second key is its options.
  std::map<std::string, std::map<std::string, Spread>, std::less<>> by_path_;
  std::optional<Options> without_routes_;  // These are the options of the oldest demand that has no routes.
  std::optional<Options> common_;
};

using DemandIndexes = std::map<std::string, DemandIndex, std::less<>>;  // The key is the backend.

/// Returns an empty index for a backend without demands.
[[nodiscard]] const DemandIndex& index_of(const DemandIndexes& indexes, std::string_view backend);

}  // namespace shoal::route
