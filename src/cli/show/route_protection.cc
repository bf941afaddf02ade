#include "cli/show/route_protection.h"

#include <string_view>

#include "base/safe_text.h"
#include "base/words.h"
#include "cli/show/routes_text.h"
#include "route/protection.h"
#include "route/route.h"

namespace shoal::cli {

route::Options protection_of(const admin::RouteRow& row) {
  route::Options out;
  for (const std::string_view name : {route::kAuth, route::kAllow}) {
    route::Values values;
    for (std::string_view rest = row.option(name).value_or(""); !rest.empty();)
      values.emplace_back(take_until(rest, ','));
    out.put(name, values);
  }
  return out;
}

const admin::RouteRow* row_below(const admin::RouteList& list, const std::string& route) {
  for (const std::string& wider : route::routes_covering(route)) {
    const admin::RouteRow* const row = wider == route ? nullptr : find_row(list, wider);
    if (row != nullptr) return row;
  }
  return nullptr;
}

std::optional<std::string> lost_protection_warning(const admin::RouteRow& removed, const admin::RouteList& after) {
  const admin::RouteRow* heir = find_row(after, removed.route);
  if (heir == nullptr) heir = row_below(after, removed.route);
  if (heir == nullptr || !route::is_looser(protection_of(*heir), protection_of(removed))) return std::nullopt;
  return plain_text("warning: " + removed.route + " had " + route::protection_text(protection_of(removed)) +
                    "; its requests now take the route " + heir->route + ", which has " +
                    route::protection_text(protection_of(*heir)));
}

}  // namespace shoal::cli
