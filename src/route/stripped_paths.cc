#include "route/stripped_paths.h"

#include <vector>

#include "route/route_map.h"

namespace shoal::route {

void StrippedPaths::add(const Claims& claims) {
  for (const auto& [route, options] : claims.routes) {
    if (by_route_.contains(route) || options.is_on(kRedirectTo)) continue;
    by_route_.emplace(route, destination_of(route, {{}, options}));
  }
}

Options StrippedPaths::applied_to(std::string_view route, const Options& options) const {
  if (by_route_.empty()) return options;
  auto claimed = by_route_.find(route);
  if (claimed == by_route_.end()) {
    for (const std::string& wider : routes_covering(route)) {
      claimed = by_route_.find(wider);
      if (claimed != by_route_.end()) break;
    }
  }
  if (claimed == by_route_.end() || claimed->second.empty()) return options;
  Options out = options.with_stripping(true);
  out.put(kStripOnly, claimed->second == path_of(route) ? Values() : Values{claimed->second + "/"});
  return out;
}

bool decides_stripping(const Options& fixed) { return fixed.strips_prefix() || !fixed.values_of(kOwnStrip).empty(); }

}  // namespace shoal::route
