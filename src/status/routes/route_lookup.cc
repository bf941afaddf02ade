#include "status/routes/route_lookup.h"

#include <algorithm>
#include <string>
#include <vector>

#include "config/text.h"
#include "route/claims.h"
#include "route/variant_order.h"
#include "status/routes/path_ambiguity.h"
#include "status/servers/server_list.h"

namespace shoal::status {
namespace {

/// Returns 0 if the route is for `host`, whatever its path. Otherwise the result grows with the difference between
/// `host` and the route's host.
std::size_t distance_to_route(const std::string& host, std::string_view route) {
  // Edit distance takes quadratic time, and there may be 10,000 routes, so only this many characters are compared.
  constexpr std::size_t kComparedMax = 32;
  const std::string other(route::host_of(route));
  const std::string domain = other.starts_with('*') ? other.substr(other.find('.') + 1) : other;
  if (other == host || other == route::wildcard_of(host)) return 0;
  if (other.starts_with("**.") && host.ends_with(other.substr(2))) return 0;
  if (route::is_under(host, {&domain, 1}) || route::is_under(domain, {&host, 1})) return 2;
  return 1 + config::edit_distance(host.substr(0, kComparedMax), other.substr(0, kComparedMax));
}

std::vector<std::string> nearest_routes(const std::string& host, const admin::RouteList& all) {
  constexpr std::size_t kNearestMax = 5;
  std::vector<std::string> out;
  std::size_t least = std::string::npos;
  for (const admin::RouteRow& row : all.routes) {
    const std::size_t distance = distance_to_route(host, row.route);
    if (distance < least) out.clear();
    least = std::min(least, distance);
    if (distance == least && out.size() < kNearestMax) out.push_back(row.route);
  }
  return out;
}

std::vector<std::string> routes_wanted_by(const route::Declaration& declaration) {
  route::Claims claims = route::claims_of(declaration);
  // A task with an invalid option claims nothing, but its refusal is still the reason why its routes are missing.
  if (!claims.option_fault.empty()) claims = route::claims_of({declaration.routes});
  std::vector<std::string> out;
  for (route::ClaimedRoute& claimed : claims.routes) out.push_back(std::move(claimed.route));
  return out;
}

/// Adds to `out.claims` the live tasks that declare a matching route, but whose backend does not get the request.
/// `candidates` are the routes that match the request at least as well as `out.route`.
void add_open_claims(const std::vector<std::string>& candidates, const RouteReport& report,
                     const sidecar::DeclaredRoutes& declared, admin::RouteLookup& out) {
  constexpr std::size_t kClaimsMax = 8;
  for (std::uint32_t id = 0; id < report.core.registry().size() && out.claims.size() < kClaimsMax; ++id) {
    const sidecar::TaskRecord& record = report.core.registry()[id];
    const route::Declaration* const declaration = is_live_task(report.core, id) ? declared.find(record) : nullptr;
    if (declaration == nullptr) continue;
    const std::string backend(record.announcement->pool.view());
    if (out.route && out.route->backend == backend) continue;
    for (const std::string& wanted : routes_wanted_by(*declaration)) {
      if (std::find(candidates.begin(), candidates.end(), wanted) == candidates.end()) continue;
      const route::Grant* const verdict = report.router.verdict(id);
      out.claims.push_back({wanted, backend, std::string(to_text(record.endpoint()).view()),
                            verdict == nullptr ? "" : verdict->refusal});
      if (verdict != nullptr && std::count(verdict->deferred.begin(), verdict->deferred.end(), wanted) > 0) {
        out.claims.back().is_deferred = true;
      }
      break;
    }
  }
}

/// A URL gives its request one header, Host. If that makes HAProxy take a variant of `place`, this puts the variant
/// into `out.route`. `condition` is the header as route::headers_of() spells it.
void take_host_variant(const std::string& place, const std::string& condition, const admin::RouteList& all,
                       const route::Routes& routes, admin::RouteLookup& out) {
  route::RouteRefs rows = route::header_variants_of(routes, place);
  if (const auto plain = routes.find(place); plain != routes.end()) rows.push_back(&*plain);
  rows = route::in_order_of_trial(routes, std::move(rows));
  const auto taken = std::find_if(rows.begin(), rows.end(), [&condition](const auto* row) {
    const std::vector<std::string> headers = route::headers_of(row->first);
    return headers.empty() || headers == std::vector{condition};
  });
  if (taken == rows.end() || route::header_conditions((*taken)->first).empty()) return;
  for (const admin::RouteRow& row : all.routes) {
    if (row.route == (*taken)->first) out.route = row;
  }
  std::erase_if(out.header_routes, [&](const admin::RouteRow& row) {
    return std::any_of(taken, rows.end(), [&row](const auto* later) { return later->first == row.route; });
  });
}

}  // namespace

admin::RouteLookup look_up_route(std::string_view host_and_path, std::string_view port, const admin::RouteList& all,
                                 const RouteReport& report, const sidecar::DeclaredRoutes& declared,
                                 const config::Proxy& settings) {
  admin::RouteLookup out;
  const std::string host(route::host_of(host_and_path));
  const std::string condition = ("host:" + host).append(port.empty() ? "" : ":").append(port);
  std::vector<std::string> candidates;
  for (const std::string& candidate : route::routes_matching(host_and_path)) {
    candidates.push_back(candidate);
    for (const admin::RouteRow& row : all.routes) {
      if (!row.route.starts_with(candidate) || route::without_headers(row.route) != candidate) continue;
      if (row.route == candidate) {
        out.route = row;
      } else {
        out.header_routes.push_back(row);
      }
    }
    take_host_variant(candidate, condition, all, report.published, out);
    if (out.route) break;
  }
  if (!out.route) out.nearest = nearest_routes(host, all);
  add_open_claims(candidates, report, declared, out);
  out.is_path_ambiguous = out.route && report.router.rules().applies_options &&
                          is_path_ambiguous(host_and_path, out.route->route, report.published);
  out.is_haproxy_gone = true;
  for (std::size_t i = 0; i < report.core.proxies(); ++i) {
    const sidecar::HaproxyInstance& haproxy = report.core.instance(i);
    if (haproxy.status().visibility() == sidecar::Visibility::kGone) continue;
    out.is_haproxy_gone = false;
    if (out.route && haproxy.reader().foreign_servers(out.route->backend) > 0) out.has_static_servers = true;
  }
  out.default_backend = report.router.rules().default_backend;
  out.is_outside_domains = !settings.domains.empty() && !route::is_under(host, settings.domains);
  out.is_proxy = settings.is_on;
  if (!out.is_proxy) return out;
  out.is_behind_balancer = !settings.trusted.empty();
  out.http_port = settings.http.value_or(Endpoint{}).port;
  out.https_port = settings.https.value_or(Endpoint{}).port;
  return out;
}

}  // namespace shoal::status
