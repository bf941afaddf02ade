#include "status/routes/route_status.h"

#include <algorithm>
#include <map>
#include <utility>

#include "admin/servers.h"
#include "sidecar/table/explain.h"
#include "status/routes/route_options.h"

namespace shoal::status {
namespace {

using announce::Reason;

bool has_backend(const sidecar::Core& core, std::string_view backend) {
  return core.instance(0).backends().may_exist(backend);
}

/// Returns, for each backend, the number of tasks for which `counts(verdict)` is true.
std::map<std::string_view, std::uint32_t> count_routed_tasks(const sidecar::Core& core, const route::Router& router,
                                                             bool (*counts)(const route::Grant&)) {
  std::map<std::string_view, std::uint32_t> out;
  std::set<std::pair<std::string_view, std::string>> seen;  // A task may be known from gossip and from etcd.
  for (std::uint32_t id = 0; id < core.registry().size(); ++id) {
    const route::Grant* const verdict = router.verdict(id);
    if (verdict == nullptr || !counts(*verdict)) continue;
    const sidecar::TaskRecord& record = core.registry()[id];
    const std::string_view backend = record.announcement->pool.view();
    if (seen.emplace(backend, to_text(record.endpoint()).view()).second) ++out[backend];
  }
  return out;
}

struct RouteRotation {
  admin::RouteState state = admin::RouteState::kHeld;
  // True if one of the servers belongs to a task that has not said that it stops. The router may not know that task, as
  // when the proxy has restarted and cannot reach it by gossip.
  bool has_staying_task = false;
};

/// Returns a state for each backend in which a server managed by shoal gets requests. The state is kHeld if all such
/// servers stay in rotation only because too few would remain, and kActive otherwise. While the sidecar cannot query
/// HAProxy, as during a reload, each server's last known state is used.
std::map<std::string_view, RouteRotation> backends_in_rotation(const sidecar::Core& core) {
  std::map<std::string_view, RouteRotation> out;
  core.each_server([&](const sidecar::ServerView& server) {
    const sidecar::Visibility visibility = core.instance(server.proxy).status().visibility();
    if (visibility == sidecar::Visibility::kGone) return;
    if (!(visibility == sidecar::Visibility::kRead ? server.row->gets_requests() : server.row->was_in_rotation()))
      return;
    RouteRotation& rotation = out[server.pool];
    if (!server.held) rotation.state = admin::RouteState::kActive;
    if (server.fact != sidecar::Registry::kNone && !core.registry()[server.fact].departs())
      rotation.has_staying_task = true;
  });
  return out;
}

}  // namespace

void RouteReport::amend(const sidecar::TaskRecord& record, const std::optional<BackendReload>& reload,
                        announce::Standing& standing) const {
  if (standing.by_operator || !record.is_present()) return;
  const auto lacks_route = [&standing](Reason reason, const auto&... parts) {
    standing.lacks_route = true;
    standing.in_rotation = false;
    sidecar::because(standing, reason, parts...);
  };
  const route::Grant* const verdict = router.verdict(record.index);
  if (verdict == nullptr) {
    if (record.is_unrouted) lacks_route(Reason::kRetry, "the sidecar has no room for this task's routes yet");
    return;
  }
  // A task with a refused route is told that it is in rotation nowhere, even if it serves its other routes. Its
  // readiness follows from that count, and a deployment must not replace tasks that have all their routes with it.
  if (!verdict->refusal.empty()) {
    const bool serves = !verdict->granted.empty() && !verdict->is_closed && verdict->is_admitted &&
                        route::may_serve(router.task(record.index)->role);
    return lacks_route(Reason::kFix, verdict->refusal, serves ? ". It serves its other routes" : "");
  }
  if (reload && (standing.proxies_up == 0 ? reload->is_loading : !core.instance(0).has_read())) {
    return sidecar::because(standing, Reason::kNone, "HAProxy is being reloaded");
  }
  if (standing.proxies_up == 0 && record.is_unrouted && verdict->is_admitted) {
    return lacks_route(Reason::kNone, "its protected routes wait until HAProxy answers");
  }
  if (standing.proxies_up == 0 || record.reachability.was_unreachable()) return;
  // The routes wait for the port, and the task has already been told why it lacks that.
  if (record.token != 0 && core.registry().claim_of(record).is_taken()) return;
  const std::string_view backend = record.announcement->pool.view();
  if (verdict->waits) return lacks_route(Reason::kNone, "its routes wait until the proxy knows that they are free");
  // A protected task that has been granted its routes stays unrouted until HAProxy has its protection.
  if (!verdict->is_in(published, backend) || (verdict->is_admitted && record.is_unrouted)) {
    if (publish_fault.empty()) return lacks_route(Reason::kNone, "its routes are being added");
    return lacks_route(Reason::kRetry, "its routes cannot be added: ", publish_fault);
  }
  if (!reload || has_backend(core, backend)) return;
  if (!reload->is_wanted) {
    return lacks_route(Reason::kFix, "no route leads to the backend `", backend,
                       "`; give the task a --route, which may be '*' for all unknown hosts");
  }
  if (reload->fault.empty()) return lacks_route(Reason::kNone, "HAProxy is being reloaded for its backend");
  lacks_route(Reason::kRetry, "HAProxy cannot be reloaded for its backend: ", reload->fault);
}

admin::RouteList RouteReport::list(const route::Routes& fixed,
                                   const std::set<std::string, std::less<>>& own_backends) const {
  auto admitted = count_routed_tasks(core, router, [](const auto& verdict) { return verdict.is_admitted; });
  const route::Routes& wanted = router.in_force();
  route::Routes all = wanted;
  all.insert(published.begin(), published.end());
  const auto in_rotation = backends_in_rotation(core);
  admin::RouteList out;
  for (const auto& [route, target] : all) {
    const auto there = published.find(route);
    const std::uint32_t tasks = admitted[target.backend];
    const auto served = in_rotation.find(target.backend);
    auto state = served == in_rotation.end() ? admin::RouteState::kUnavailable : served->second.state;
    if (tasks == 0 && (served == in_rotation.end() || !served->second.has_staying_task))
      state = admin::RouteState::kEmpty;
    // A backend defined in the settings is assumed to work if it has no tasks at all, or if it has a static server.
    // Otherwise its state depends on its tasks.
    if (own_backends.contains(target.backend) &&
        (tasks == 0 || core.instance(0).reader().foreign_servers(target.backend) > 0)) {
      state = admin::RouteState::kActive;
    }
    if (there == published.end() || there->second != target || !has_backend(core, target.backend)) {
      state = admin::RouteState::kAdding;
    }
    if (!wanted.contains(route)) state = admin::RouteState::kRemoving;
    out.routes.push_back({route, target.backend, target.options.strips_prefix(),
                          fixed.contains(target.original.empty() ? route : target.original) ? "settings" : "tasks",
                          state, tasks});
    describe_options(target.options, router.rules(), out.routes.back());
  }
  return out;
}

std::size_t RouteReport::refused_tasks() const {
  std::size_t sum = 0;
  for (const auto& [backend, count] :
       count_routed_tasks(core, router, [](const auto& verdict) { return !verdict.refusal.empty(); })) {
    sum += count;
  }
  return sum;
}

bool RouteReport::is_quiet(Instant now, std::string_view backend) const {
  std::uint64_t requests = 0;
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    for (const sidecar::Server& server : core.instance(proxy).table().rows()) {
      if (server.used && server.backend == backend) requests += server.traffic().recent(now).requests;
    }
  }
  return requests < admin::kBusyRequests;
}

}  // namespace shoal::status
