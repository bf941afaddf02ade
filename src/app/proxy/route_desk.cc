#include "app/proxy/route_desk.h"

#include <algorithm>
#include <utility>

#include "app/proxy/proxy_files.h"
#include "reactor/system.h"
#include "route/route_map.h"
#include "sidecar/table/explain.h"

namespace shoal::app {
namespace {

using announce::Reason;

constexpr Duration kReviewInterval = 250ms;
constexpr Duration kSweepInterval = 1min;
constexpr std::size_t kRoutesLoggedMax = 100;  // Of one change.

/// Returns true if a HAProxy uses a failed task's server, or is about to use it again. While the sidecar cannot read
/// HAProxy's table, as during a reload, the server counts as it was last seen.
bool may_get_requests(const sidecar::Core& core, const sidecar::TaskRecord& record) {
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    const sidecar::HaproxyInstance& haproxy = core.instance(proxy);
    const sidecar::Server* const server = haproxy.find(record);
    if (server == nullptr) continue;
    if (haproxy.has_read() ? server->gets_requests() : server->was_in_rotation()) return true;
    if (server->decision().is_kept() && !server->has_failed_check()) return true;
  }
  return false;
}

}  // namespace

class RouteDesk::Snapshot final : public Publication {
 public:
  Snapshot(const std::string& file, const route::Router& router, std::shared_ptr<const route::Routes> in_force)
      : routes(std::move(in_force)), changes(router.changes()), file_(file), table_(router.table()) {}

  [[nodiscard]] Result<void> save() const override {
    return update_file(file_, route::map_file_text(*routes, table_), kPublicFile);
  }
  [[nodiscard]] std::vector<std::string> queries() const override { return {"show map " + file_}; }
  [[nodiscard]] Result<std::vector<std::string>> commands(std::span<const std::string> replies) const override {
    return route::map_commands(file_, replies[0], route::map_entries(*routes));
  }

  const std::shared_ptr<const route::Routes> routes;
  const std::uint64_t changes;

 private:
  const std::string& file_;
  const route::RouteTable& table_;
};

RouteDesk::RouteDesk(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
                     route::Router& router, ProxyReloads* reloads, TellCore tell_core)
    : loop_(loop),
      config_(config),
      log_(log),
      core_(core),
      router_(router),
      reloads_(reloads),
      tell_core_(std::move(tell_core)),
      declared_(4 * std::size_t{config.gossip.members_max}),
      mixed_(loop, log, core.registry(), router),
      routes_(std::make_shared<const route::Routes>(router.in_force())),
      logged_routes_(routes_),
      publisher_(loop, config.haproxy, config.haproxy.route_map,
                 {[this] { return make_snapshot(); }, [this] { on_published(); }, [] {}}),
      timer_(loop, [this] { tick(); }),
      seen_changes_(router.changes()),
      started_ms_(reactor::wall_clock_ms()) {
  publisher_.invalidate();
}

void RouteDesk::on_declared(DeclaredRoutes::Key key, const route::Declaration& declaration) {
  const std::uint32_t first = core_.registry().find(key.node);
  if (!declared_.put(loop_.now(), std::move(key), declaration)) return;
  core_.registry().each_of_node(first, [this](std::uint32_t record) { news_.push_back(record); });
}

bool RouteDesk::admits(const sidecar::TaskRecord& record, bool is_allowed, bool is_ready) {
  const std::uint32_t id = record.index;
  mixed_.on_tasks_changed();
  const bool counts =
      is_allowed && record.announcement.exists() && !record.announcement.has_departed() && !record.is_remembered();
  if (const auto* verdict = router_.verdict(id); counts && record.membership.has_failed() && verdict != nullptr) {
    failed_.insert(id);
    return verdict->is_admitted;
  }
  failed_.erase(id);
  const route::Declaration none;
  const route::Declaration* const declaration = record.announcement->role.has_routes ? declared_.find(record) : &none;
  if (!counts || !record.is_present() || declaration == nullptr) {
    forget(id);
    return declaration != nullptr || !record.is_present();
  }
  const std::string_view backend = record.announcement->pool.view();
  const auto& verdict = router_.set_task(reactor::wall_clock_ms(), id, {std::string(backend), *declaration, is_ready});
  if (!are_published(verdict, backend)) unpublished_.insert(id);
  return verdict.is_admitted;
}

void RouteDesk::forget(std::uint32_t record) {
  router_.remove_task(record);
  mixed_.on_tasks_changed();
  unpublished_.erase(record);
}

void RouteDesk::amend(const sidecar::TaskRecord& record, announce::Standing& standing) const {
  if (standing.by_operator || !record.is_present()) return;
  const auto lacks_route = [&standing](Reason reason, const auto&... parts) {
    standing.lacks_route = true;
    standing.in_rotation = false;
    sidecar::because(standing, reason, parts...);
  };
  const route::Router::Verdict* const verdict = router_.verdict(record.index);
  if (verdict == nullptr) {
    if (record.is_unrouted) lacks_route(Reason::kRetry, "the sidecar has no room for this task's routes yet");
    return;
  }
  if (!verdict->refusal.empty()) {
    return lacks_route(Reason::kFix, verdict->refusal, verdict->granted.empty() ? "" : ". It serves its other routes");
  }
  if (reloads_ != nullptr && (standing.proxies_up == 0 ? reloads_->is_loading() : !core_.instance(0).has_read())) {
    return sidecar::because(standing, Reason::kNone, "HAProxy is being reloaded");
  }
  if (standing.proxies_up == 0 || record.reachability.was_unreachable()) return;
  const std::string_view backend = record.announcement->pool.view();
  if (verdict->waits) return lacks_route(Reason::kNone, "its routes wait until the proxy knows that they are free");
  if (!are_published(*verdict, backend)) {
    if (publisher_.fault().empty()) return lacks_route(Reason::kNone, "its routes are being added");
    return lacks_route(Reason::kRetry, "its routes cannot be added: ", publisher_.fault());
  }
  if (reloads_ == nullptr || has_backend(backend)) return;
  if (!reloads_->wants(backend)) {
    return lacks_route(Reason::kFix, "no route leads to the backend `", backend,
                       "`; give the task a --route, or leave out --backend to join the default one");
  }
  if (reloads_->fault().empty()) return lacks_route(Reason::kNone, "HAProxy is being reloaded for its backend");
  lacks_route(Reason::kRetry, "HAProxy cannot be reloaded for its backend: ", reloads_->fault());
}

bool RouteDesk::has_backend(std::string_view backend) const { return core_.instance(0).backends().may_exist(backend); }

const route::Routes& RouteDesk::published_routes() const {
  static const route::Routes none;
  return publisher_.published() == nullptr ? none : *static_cast<const Snapshot*>(publisher_.published())->routes;
}

bool RouteDesk::are_published(const route::Router::Verdict& verdict, std::string_view backend) const {
  const route::Routes& published = published_routes();
  return std::all_of(verdict.granted.begin(), verdict.granted.end(), [&](const std::string& route) {
    const auto found = published.find(route);
    return found != published.end() && found->second.backend == backend;
  });
}

void RouteDesk::poll(bool is_catching_up) {
  router_.set_knowledge({!is_catching_up, core_.knows_all(loop_.now()), started_ms_});
  if (router_.needs_review()) {
    const std::vector<std::uint32_t> changed = router_.review(reactor::wall_clock_ms());
    news_.insert(news_.end(), changed.begin(), changed.end());
  }
  // A part of the routes would send the others' requests to shorter ones.
  if (!is_catching_up && std::exchange(seen_changes_, router_.changes()) != router_.changes()) publisher_.invalidate();
  publisher_.poll(core_, reloads_ == nullptr || !reloads_->is_loading());
  const auto* const published = static_cast<const Snapshot*>(publisher_.published());
  has_caught_up_ = has_caught_up_ || (!is_catching_up && published != nullptr && published->changes == seen_changes_);
  if (!news_.empty()) tell_core_(std::exchange(news_, {}));
  if (loop_.now() >= sweep_at_) {
    sweep_at_ = loop_.now() + kSweepInterval;
    declared_.sweep(loop_.now(), core_.registry());
  }
  if (!is_catching_up && (router_.needs_review() || seen_changes_ != router_.changes())) timer_.at(loop_.now());
  if (timer_.deadline() == kNever && (router_.has_unsettled() || !failed_.empty())) {
    timer_.at(loop_.now() + kReviewInterval);
  }
}

void RouteDesk::tick() {
  std::erase_if(failed_, [this](std::uint32_t id) {
    const sidecar::TaskRecord& record = core_.registry()[id];
    const bool is_served = record.used && may_get_requests(core_, record);
    if (!is_served) forget(id);
    return !is_served;
  });
  const std::vector<std::uint32_t> changed = router_.review(reactor::wall_clock_ms());
  news_.insert(news_.end(), changed.begin(), changed.end());
}

std::shared_ptr<const Publication> RouteDesk::make_snapshot() {
  routes_ = std::make_shared<const route::Routes>(router_.in_force());
  if (reloads_ != nullptr) reloads_->set_routes(*routes_);
  return std::make_shared<const Snapshot>(config_.haproxy.route_map, router_, routes_);
}

void RouteDesk::on_published() {
  news_.insert(news_.end(), unpublished_.begin(), unpublished_.end());
  unpublished_.clear();  // Those that still wait come back with `admits`.
  if (publisher_.published() == nullptr) return;
  const auto before = std::exchange(logged_routes_, static_cast<const Snapshot*>(publisher_.published())->routes);
  std::size_t lines = 0;
  for (const auto& [route, target] : *logged_routes_) {
    const auto old = before->find(route);
    // The router refuses this to a task, but proxy.routes or a proxy with other settings can do it.
    if (old != before->end() && router_.loses_lines(old->second.backend, target.backend)) {
      log_.warn("a route has moved to a backend that lacks the lines of its last one",
                {{"route", route},
                 {"backend", target.backend},
                 {"from", old->second.backend},
                 {"fix", "copy the lines to the new backend, in the settings of every proxy"}});
    }
    if ((old != before->end() && old->second == target) || ++lines > kRoutesLoggedMax) continue;
    log_.info("route is in effect", {{"route", route}, {"backend", target.backend}});
  }
  for (const auto& [route, target] : *before) {
    if (logged_routes_->contains(route) || ++lines > kRoutesLoggedMax) continue;
    log_.info("route is removed", {{"route", route}, {"backend", target.backend}});
  }
}

std::map<std::string_view, std::uint32_t> RouteDesk::count_tasks(bool (*counts)(const route::Router::Verdict&)) const {
  std::map<std::string_view, std::uint32_t> out;
  std::set<std::pair<std::string_view, std::string>> seen;  // A task may be known from gossip and from etcd.
  for (std::uint32_t id = 0; id < core_.registry().size(); ++id) {
    const route::Router::Verdict* const verdict = router_.verdict(id);
    if (verdict == nullptr || !counts(*verdict)) continue;
    const sidecar::TaskRecord& record = core_.registry()[id];
    const std::string_view backend = record.announcement->pool.view();
    if (seen.emplace(backend, to_text(record.endpoint()).view()).second) ++out[backend];
  }
  return out;
}

std::size_t RouteDesk::refused_tasks() const {
  std::size_t sum = 0;
  for (const auto& [backend, count] : count_tasks([](const auto& verdict) { return !verdict.refusal.empty(); })) {
    sum += count;
  }
  return sum;
}

admin::RouteList RouteDesk::list() const {
  auto admitted = count_tasks([](const auto& verdict) { return verdict.is_admitted; });
  const route::Routes& published = published_routes();
  const route::Routes wanted = router_.in_force();
  route::Routes all = wanted;
  all.insert(published.begin(), published.end());
  const std::set<std::string, std::less<>> own = proxy::own_sections(config_.proxy.lines, "backend");
  admin::RouteList out;
  for (const auto& [route, target] : all) {
    const auto there = published.find(route);
    const std::uint32_t tasks = admitted[target.backend];
    std::string_view state = tasks > 0 || own.contains(target.backend) ? "active" : "empty";
    if (there == published.end() || there->second != target || !has_backend(target.backend)) state = "adding";
    if (!wanted.contains(route)) state = admin::kRouteIsBeingRemoved;
    out.routes.push_back({route, target.backend, target.strips,
                          config_.proxy.routes.contains(route) ? "settings" : "tasks", std::string(state), tasks});
  }
  return out;
}

void RouteDesk::add_blockers(admin::Blockers& out) const {
  publisher_.add_blocker(out, "routes are neither added nor changed");
}

}  // namespace shoal::app
