#include "status/sidecar/watched_backends.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "route/route_map.h"

namespace shoal::status {
namespace {

/// `may_serve` is true if the backend has a server in rotation whose task has not reported that it is unready.
bool is_route_down(const admin::RouteRow& row, bool may_serve) {
  // A change of a route that does not reach HAProxy keeps the route in the state kAdding, whatever its tasks do.
  if (row.state == admin::RouteState::kAdding) return !may_serve && !row.maintenance_message;
  // A task that is merely cut off from gossip usually goes on serving.
  if (row.state == admin::RouteState::kHeld) return !may_serve;
  return row.state == admin::RouteState::kEmpty || row.state == admin::RouteState::kUnavailable;
}

/// Adds the backends of a user's own haproxy.cfg that are meant for tasks, or that fail requests for lack of a server.
void add_backends_for_tasks(const sidecar::Options& options, const sidecar::HaproxyInstance& haproxy,
                            WatchedBackends& out) {
  const auto& allowed = options.policy.pools;
  for (const sidecar::PoolFact& fact : haproxy.backends().all()) {
    const std::string_view name = fact.name.view();
    if (!allowed.empty() && std::find(allowed.begin(), allowed.end(), name) == allowed.end()) continue;
    const bool has_had_server = haproxy.table().backend_number(name) != sidecar::ServerTable::kBackendsMax;
    const bool is_empty = haproxy.meter().servers_of(name).value_or(has_had_server ? 0 : 1) == 0;
    const sidecar::ClientTraffic* const clients = haproxy.meter().clients_of(name);
    const bool fails = is_empty && clients != nullptr && clients->failures() > 0;
    // Many a haproxy.cfg keeps the default backend without using it.
    const bool is_used_default = options.registry.default_pool == name && (options.needs_default_pool || fails);
    const bool is_meant_for_tasks = has_had_server || !allowed.empty() || is_used_default;
    if (!is_meant_for_tasks && !fails) continue;
    WatchedBackend& backend = out[std::string(name)];
    if (is_meant_for_tasks && is_empty) backend.is_for_tasks = true;
  }
}

void add_client_traffic(const sidecar::ClientTraffic& traffic, Instant now, admin::ClientTraffic& out) {
  constexpr std::size_t kBuckets = sidecar::ServerTraffic::kBuckets;
  out.past_requests.resize(kBuckets);
  out.past_failures.resize(kBuckets);
  for (std::size_t age = 0; age < kBuckets; ++age) {
    const sidecar::ClientTraffic::Bucket bucket = traffic.bucket(now, age);
    // A request counts when it begins and its failure when it ends, which may be in a later bucket.
    out.past_requests[kBuckets - 1 - age] += std::max(bucket.requests, bucket.failures);
    out.past_failures[kBuckets - 1 - age] += bucket.failures;
    if (age >= 2) continue;
    out.requests += bucket.requests;
    out.errors += bucket.failures;
  }
  out.requests = std::max(out.requests, out.errors);
  if (out.requests == 0) return;
  out.window_ms = std::max(out.window_ms, static_cast<std::uint32_t>(to_ms(traffic.recent_span(now))));
}

}  // namespace

WatchedBackends watched_backends(const sidecar::Core& core, std::size_t proxy, const admin::RouteList& routes) {
  WatchedBackends out;
  std::set<std::string_view> may_serve;
  core.each_server([&](const sidecar::ServerView& server) {
    if (server.proxy != proxy) return;
    out[std::string(server.pool)].is_for_tasks = true;
    const bool is_unready = server.held && server.row->decision().cause == sidecar::Cause::kUnready;
    if (server.row->was_in_rotation() && !is_unready) may_serve.insert(server.pool);
  });
  for (const admin::RouteRow& row : routes.routes) {
    WatchedBackend& backend = out[row.backend];
    backend.has_routes = true;
    if (!is_route_down(row, may_serve.contains(row.backend))) continue;
    ++backend.routes_down;
    backend.is_for_tasks = true;
  }
  // A proxy keeps a backend that has lost its last route until the next reload, but no client can reach it.
  if (core.options().is_proxy) {
    out.try_emplace(std::string(route::kClosedBackend));
  } else {
    add_backends_for_tasks(core.options(), core.instance(proxy), out);
  }
  return out;
}

std::vector<admin::ClientTraffic> client_traffic(const sidecar::Core& core, const admin::RouteList& routes,
                                                 Instant now) {
  std::map<std::string, admin::ClientTraffic> sums;
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    for (const auto& [name, backend] : watched_backends(core, proxy, routes)) {
      const sidecar::ClientTraffic* const traffic = core.instance(proxy).meter().clients_of(name);
      if (traffic != nullptr) add_client_traffic(*traffic, now, sums[name]);
    }
  }
  std::vector<admin::ClientTraffic> out;
  for (auto& [name, sum] : sums) {
    if (*std::max_element(sum.past_requests.begin(), sum.past_requests.end()) == 0) continue;
    sum.backend = name;
    out.push_back(std::move(sum));
  }
  return out;
}

}  // namespace shoal::status
