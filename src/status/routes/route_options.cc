#include "status/routes/route_options.h"

#include <string>
#include <utility>
#include <vector>

#include "route/answers.h"

namespace shoal::status {
namespace {

/// Returns why HAProxy answers 503 instead of serving the route without its protection, or nullopt.
std::optional<std::string> fault_of(const route::Options& options, const route::Rules& rules) {
  if (options.is_on(route::kRevoked)) {
    return "only a revoked token has claimed the route; start its tasks with a valid token, or remove it with `shoal "
           "routes --remove`";
  }
  if (!rules.applies_options && options.is_protected()) {
    return "the route is protected, which needs `shoal proxy` and a HAProxy with Lua; send its clients to such a proxy";
  }
  if (options.has_unknown_protection()) {
    return "the route has a protection that this proxy cannot read; update shoal here, or correct the route's options";
  }
  for (const std::string& name : options.values_of(route::kAuth)) {
    if (rules.auth_names.contains(name)) continue;
    return "the route has auth=" + name +
           ", which the proxy does not define; add that name to proxy.auth, or correct the route";
  }
  return std::nullopt;
}

}  // namespace

void describe_options(const route::Options& options, const route::Rules& rules, admin::RouteRow& row) {
  if (options.pairs().empty()) return;
  route::Options shown = options;
  shown.put(route::kMaintenance, {});
  shown.put(route::kRevoked, {});
  row.options = shown.plain_words();
  row.ignores_options = !rules.applies_options;
  row.fault = fault_of(options, rules);
  if (options.is_on(route::kMaintenance)) row.maintenance_message = options.value_of(route::kMaintenance);
  if (row.state == admin::RouteState::kAdding || row.state == admin::RouteState::kRemoving) return;
  if (row.fault) row.state = admin::RouteState::kUnavailable;
  if (row.ignores_options) return;
  if (route::has_answer(options) && !row.fault) row.state = admin::RouteState::kActive;
  if (row.maintenance_message) row.state = admin::RouteState::kMaintenance;
  if (options.is_on(route::kRedirectTo)) row.state = admin::RouteState::kActive;
}

void close_route(std::string fault, admin::RouteRow& row) {
  row.fault = std::move(fault);
  const bool would_serve = row.state == admin::RouteState::kActive || row.state == admin::RouteState::kHeld;
  if (would_serve) row.state = admin::RouteState::kUnavailable;
}

}  // namespace shoal::status
