#include "route/in_force.h"

#include <utility>

#include "route/path_guards.h"
#include "route/proxy_map.h"
#include "route/resolve.h"
#include "route/rows.h"

namespace shoal::route {
namespace {

MapEntries map_of(const Rules& rules, const Routes& routes) {
  return rules.applies_options ? proxy_map_entries(routes) : map_entries(routes);
}

}  // namespace

void InForce::update(const Facts& facts) {
  const Group group = group_of(facts, std::exchange(touched_routes_, {}), std::exchange(touched_backends_, {}));
  if (group && update_group(facts, *group)) return;
  Resolution all = resolve(facts);
  routes_ = std::move(all.routes);
  shares_copies_ = all.shares_copies;
  map_ = map_of(facts.rules, routes_);
}

bool InForce::update_group(const Facts& facts, const Names& group) {
  Routes before;
  for (const std::string& route : group) {
    for (const auto* row : rows_of_host(routes_, std::string(host_of(route))))
      before.insert(routes_.extract(row->first));
  }
  auto [after, shares_copies] = resolve(facts, group);
  if (shares_copies || (shares_copies_ && (has_protected_route(before) || has_protected_route(after)))) return false;
  const bool has_map = update_map(facts.rules, before, after);
  routes_.merge(after);
  if (!has_map) map_ = map_of(facts.rules, routes_);
  return true;
}

bool InForce::update_map(const Rules& rules, const Routes& before, const Routes& after) {
  if (may_share_guards(before, routes_) || may_share_guards(after, routes_)) return false;
  MapEntries added = map_of(rules, after);
  for (const auto& [key, value] : map_of(rules, before)) {
    if (is_shared_key(key) && !added.contains(key)) return false;
    map_.erase(key);
  }
  map_.merge(added);
  return true;
}

}  // namespace shoal::route
