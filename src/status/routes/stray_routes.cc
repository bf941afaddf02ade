#include "status/routes/stray_routes.h"

#include <optional>
#include <string>

#include "route/protection.h"
#include "route/questions.h"

namespace shoal::status {
namespace {

// A report names at most this many routes of each kind, so that it stays readable.
constexpr std::size_t kStraysShownMax = 8;

void list_stray(std::optional<std::vector<std::string>>& list, const std::string& route) {
  if (!list) list.emplace();
  if (list->size() < kStraysShownMax) list->push_back(route);
}

/// Returns the protection that the route is stored with. It ends when the route is removed.
/// REQUIRES: `route` is in the router's table.
route::Options own_protection_of(const route::Router& router, const std::string& route) {
  return router.table().find(route)->target.options.without_off().protection();
}

}  // namespace

void add_rolled_back_routes(const route::Router& router, std::uint64_t revision, admin::BackendShares& shares) {
  for (const std::string& route : router.taken_back(shares.backend, revision)) list_stray(shares.removed_routes, route);
  for (const route::Stray& stray : route::strays_of(router.facts(), shares.backend)) {
    if (!stray.is_rolled_back) continue;
    list_stray(shares.kept_routes, stray.route);
    if (own_protection_of(router, stray.route).is_protected()) list_stray(shares.kept_protected_routes, stray.route);
  }
}

void add_stray_findings(const route::Router& router, std::vector<admin::Finding>& out) {
  const std::size_t end = out.size() + kStraysShownMax;
  for (const route::Stray& stray : route::strays_of(router.facts(), {})) {
    const std::string wider = router.facts().route_below(stray.route);
    const bool is_foreign = !wider.empty() && router.facts().backend_of(wider) != stray.backend;
    if (!stray.is_rolled_back && !(is_foreign && route::host_of(wider) == route::host_of(stray.route))) continue;
    if (out.size() == end) return;
    const route::Options protection = own_protection_of(router, stray.route);
    const std::string loss = protection.is_protected() ? ", which also ends its " + protection_text(protection) : "";
    out.push_back({stray.route,
                   stray.is_rolled_back ? "the route is left from a version that was rolled back"
                                        : "none of the tasks that serve the route claims it",
                   "its requests go to the backend " + stray.backend +
                       (is_foreign ? ", and not to " + router.facts().backend_of(wider) : ", with the route's options"),
                   "if that is not meant, stop any task that claims it, and run `shoal routes --remove " + stray.route +
                       "`" + loss,
                   admin::kWarning, stray.backend});
  }
}

}  // namespace shoal::status
