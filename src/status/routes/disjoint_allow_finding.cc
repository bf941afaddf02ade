#include "status/routes/disjoint_allow_finding.h"

#include <algorithm>
#include <set>
#include <string>

#include "route/claims.h"
#include "route/option_values.h"

namespace shoal::status {
namespace {

bool admits_nobody(const route::Options& options) { return options.value_of(route::kAllow) == route::kNobody; }

/// Returns the backends in which a task has declared `allow=nobody`.
std::set<std::string> backends_that_block(const route::Router& router) {
  std::set<std::string> out;
  for (const route::Demands::Saved& demand : router.demands().saved()) {
    const route::Claims claims = route::claims_of(demand.declaration);
    const auto blocks = [](const route::ClaimedRoute& claimed) { return admits_nobody(claimed.options); };
    if (admits_nobody(claims.shared) || std::any_of(claims.routes.begin(), claims.routes.end(), blocks))
      out.insert(demand.backend);
  }
  return out;
}

/// Returns true if the route, or one that it may inherit from, was given `allow=nobody`.
bool is_blocked_on_purpose(const route::Router& router, const std::string& name) {
  std::vector<std::string> routes = route::routes_covering(name);
  routes.push_back(name);
  return std::any_of(routes.begin(), routes.end(), [&router](const std::string& each) {
    const route::Entry* const entry = router.table().find(each);
    const auto fixed = router.rules().fixed.find(each);
    return (entry != nullptr && admits_nobody(entry->target.options)) ||
           (fixed != router.rules().fixed.end() && admits_nobody(fixed->second.options));
  });
}

}  // namespace

void add_disjoint_allow_finding(const admin::RouteList& all, const route::Router& router,
                                std::vector<admin::Finding>& out) {
  const std::set<std::string> blocking = backends_that_block(router);
  for (const admin::RouteRow& row : all.routes) {
    if (row.option(route::kAllow) != route::kNobody || row.state == admin::RouteState::kRemoving) continue;
    if (blocking.contains(row.backend) || is_blocked_on_purpose(router, row.route)) continue;
    return out.push_back({row.route, "no address is in every allow list that applies to the route",
                          "every client gets 403", "make the lists overlap, or stop the tasks that have an old list",
                          admin::kWarning, row.backend});
  }
}

}  // namespace shoal::status
