#include "app/proxy/routes/route_service.h"

#include <optional>
#include <set>
#include <utility>

#include "app/proxy/haproxy/proxy_files.h"
#include "reactor/system.h"
#include "route/inheritance.h"
#include "route/protection.h"
#include "route/route_map.h"
#include "route/rows.h"
#include "status/routes/route_lookup.h"
#include "status/routes/stray_routes.h"

namespace shoal::app {
namespace {

/// A task that asks for another backend's route may get it after a wait of 5 s (route::Router::kNewOwnerWaitMs). No
/// event marks the end of such a wait, so undecided routes are reviewed at this interval.
constexpr Duration kReviewInterval = 250ms;
/// Dropping the route declarations of departed tasks only frees space, so it can run rarely.
constexpr Duration kSweepInterval = 1min;
// One update logs at most this many routes at level info, so that it cannot flood the log.
constexpr std::size_t kRoutesLoggedMax = 100;

/// Lists the options without their values, because a header's value may be a secret.
std::string option_names(const route::Options& options) {
  std::string out;
  for (const route::OptionSpec& option : route::option_table()) {
    if (options.is_on(option.name)) out.append(out.empty() ? "" : " ").append(option.name);
  }
  return out;
}

/// Returns the target that the requests for `place` had `before` a new route took them to `target`. The result has no
/// options unless the requests go to the same tasks as they did.
route::Target earlier_target(const route::Routes& before, std::string_view place, const route::Target& target) {
  const route::Routes::value_type* const wider = route::serving_route(before, place);
  const bool has_same_tasks =
      wider != nullptr && wider->second.backend == target.backend && !target.options.is_on(route::kRedirectTo);
  return has_same_tasks ? wider->second : route::Target{target.backend};
}

}  // namespace

class RouteService::Snapshot final : public Publication {
 public:
  Snapshot(const config::Config& config, const route::Router& router, std::shared_ptr<const route::Routes> in_force)
      : routes(std::move(in_force)),
        changes(router.changes()),
        file_(config.haproxy.route_map),
        router_(router),
        entries_(router.map()) {}

  [[nodiscard]] Result<void> save() const override {
    return update_file(file_, route::map_file_text(entries_, router_.table(), router_.demands()), kPublicFile);
  }
  [[nodiscard]] std::vector<std::string> queries() const override { return {"show map " + file_}; }
  [[nodiscard]] Result<std::vector<std::string>> commands(std::span<const std::string> replies) const override {
    return route::map_commands(file_, replies[0], entries_);
  }

  const std::shared_ptr<const route::Routes> routes;
  const std::uint64_t changes;

 private:
  const std::string& file_;
  const route::Router& router_;
  const route::MapEntries entries_;
};

RouteService::RouteService(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
                           route::Router& router, LoaderDriver* reloads, TellCore tell_core)
    : loop_(loop),
      config_(config),
      log_(log),
      core_(core),
      router_(router),
      reloads_(reloads),
      tell_core_(std::move(tell_core)),
      declared_(4 * std::size_t{config.gossip.members_max}),
      admission_(core, declared_, router),
      follower_(core, router, admission_),
      mixed_(loop, log, core.registry(), router),
      routes_(std::make_shared<const route::Routes>(router.in_force())),
      logged_routes_(routes_),
      publisher_(loop, config.haproxy, config.haproxy.route_map,
                 {[this] { return make_snapshot(); }, [this] { on_published(); }, [] {}}),
      timer_(loop, [this] { tick(); }),
      seen_changes_(router.changes()),
      started_ms_(reactor::wall_clock_ms()) {
  publisher_.invalidate();
  // If the route map has been deleted, poll() must write it again. This value makes it treat the routes as changed.
  if (reloads_ != nullptr) reloads_->on_lost_files([this] { seen_changes_ = UINT64_MAX; });
}

void RouteService::on_declared(sidecar::DeclaredRoutes::Key key, const route::Declaration& declaration,
                               sidecar::DeclaredRoutes::Stage stage) {
  const std::uint32_t first = core_.registry().find(key.node);
  if (!declared_.put(loop_.now(), std::move(key), declaration, stage)) return;
  core_.registry().each_of_node(first, [this](std::uint32_t record) { news_.push_back(record); });
}

void RouteService::review(route::Proposal proposal, admin::SidecarReport& out) const {
  if (proposal.backend.empty()) proposal.backend = config_.haproxy.backend;
  const route::Refusal refusal = route::refusal_of(router_.facts(), proposal);
  out.refusal = refusal.reason;
  route::Progress progress = route::progress_of(router_.facts(), proposal);
  const bool is_published = is_current() && (reloads_ == nullptr || !reloads_->is_loading());
  out.proposal = {progress.is_granted && is_published, progress.is_final,    progress.has_pending_options,
                  std::move(progress.unclaimed),       refusal.is_temporary, std::move(progress.leaving)};
  out.proposal->is_quiet = report().is_quiet(loop_.now(), proposal.backend);
}

bool RouteService::admits(const sidecar::TaskRecord& record, bool is_allowed, bool is_ready) {
  mixed_.on_tasks_changed();
  const sidecar::RouteAdmission::Published published{published_routes(), published_changes()};
  return admission_.admits(reactor::wall_clock_ms(), published, record, is_allowed, is_ready);
}

bool RouteService::withholds(const sidecar::TaskRecord& record) {
  return admission_.withholds(record, published_changes());
}

std::uint64_t RouteService::published_changes() const {
  return publisher_.published() == nullptr ? 0 : static_cast<const Snapshot*>(publisher_.published())->changes;
}

bool RouteService::is_current() const {
  for (const sidecar::BackendRule& rule : core_.shares().all()) {
    if (follower_.is_behind(rule.backend.view())) return false;
  }
  return is_published() && !follower_.is_due(published_changes());
}

void RouteService::amend(admin::BackendShares& shares) const {
  if (shares.waits_for.empty() && follower_.is_behind(shares.backend)) {
    shares.waits_for = "HAProxy does not have the routes and options of the chosen version yet";
    if (!publisher_.fault().empty()) shares.waits_for.append(": ").append(publisher_.fault());
  }
  const std::uint64_t revision = admission_.roles().revision_of(shares.backend);
  protection_changes_.amend(revision, shares);
  if (revision != 0 || !shares.rule.empty()) status::add_rolled_back_routes(router_, revision, shares);
}

void RouteService::amend(const sidecar::TaskRecord& record, announce::Standing& standing) const {
  std::optional<status::BackendReload> reload;
  if (reloads_ != nullptr) {
    const proxy::Loader& loader = reloads_->loader();
    reload = {loader.is_loading(), loader.target().backends.contains(record.announcement->pool.view()), loader.fault()};
  }
  report().amend(record, reload, standing);
}

status::RouteReport RouteService::report() const { return {core_, router_, published_routes(), publisher_.fault()}; }

const route::Routes& RouteService::published_routes() const {
  static const route::Routes none;
  return publisher_.published() == nullptr ? none : *static_cast<const Snapshot*>(publisher_.published())->routes;
}

void RouteService::poll(bool is_catching_up, std::span<const haproxy::FileServer> file_servers) {
  const bool knows_all = core_.knows_all(loop_.now());
  const bool awaits_tasks = !knows_all && unheard_ != route::Names();
  if (awaits_tasks && loop_.now() >= survey_at_) {
    survey_at_ = loop_.now() + kReviewInterval;
    unheard_ = sidecar::unheard_backends(core_);
  }
  router_.set_knowledge({!is_catching_up, knows_all, started_ms_, unheard_});
  const bool is_loading = reloads_ != nullptr && reloads_->is_loading();
  follower_.poll(reactor::wall_clock_ms(), {published_changes(), file_servers, is_loading}, news_);
  if (router_.needs_review()) {
    const std::vector<std::uint32_t> changed = router_.review(reactor::wall_clock_ms());
    news_.insert(news_.end(), changed.begin(), changed.end());
  }
  router_.tidy(reactor::wall_clock_ms());
  // Do not publish while routes are still being fetched from other proxies. If example.com/api had not arrived yet, its
  // requests would match the route example.com and reach the wrong backend.
  if (!is_catching_up && std::exchange(seen_changes_, router_.changes()) != router_.changes()) publisher_.invalidate();
  publisher_.poll(core_, !is_loading);
  const auto* const published = static_cast<const Snapshot*>(publisher_.published());
  has_caught_up_ = has_caught_up_ || (!is_catching_up && published != nullptr && published->changes == seen_changes_);
  if (!news_.empty()) tell_core_(std::exchange(news_, {}));
  if (loop_.now() >= sweep_at_) {
    sweep_at_ = loop_.now() + kSweepInterval;
    declared_.sweep(loop_.now(), core_.registry());
  }
  if (follower_.is_due(published_changes())) timer_.at(loop_.now());
  if (!is_catching_up && (router_.needs_review() || seen_changes_ != router_.changes())) timer_.at(loop_.now());
  if (timer_.deadline() == kNever && (awaits_tasks || router_.has_unsettled() || admission_.has_failed_tasks())) {
    timer_.at(loop_.now() + kReviewInterval);
  }
}

void RouteService::tick() {
  if (admission_.release_failed_tasks()) mixed_.on_tasks_changed();
  const std::vector<std::uint32_t> changed = router_.review(reactor::wall_clock_ms());
  news_.insert(news_.end(), changed.begin(), changed.end());
}

std::shared_ptr<const Publication> RouteService::make_snapshot() {
  routes_ = std::make_shared<const route::Routes>(router_.in_force());
  if (reloads_ != nullptr) reloads_->set_routes(*routes_);
  return std::make_shared<const Snapshot>(config_, router_, routes_);
}

void RouteService::on_published() {
  const std::set<std::uint32_t> waiting = admission_.take_unpublished();
  news_.insert(news_.end(), waiting.begin(), waiting.end());
  if (publisher_.published() == nullptr) return;
  const auto before = std::exchange(logged_routes_, static_cast<const Snapshot*>(publisher_.published())->routes);
  std::size_t lines = 0;
  for (const auto* changed : route::rows_not_in(*logged_routes_, *before)) {
    const auto& [route, target] = *changed;
    const auto old = before->find(route);
    // Warn if the new backend lacks the old backend's custom haproxy.cfg lines. The router does not let a task move a
    // route in this way, but proxy.routes or a proxy with different settings can.
    if (old != before->end() && router_.facts().loses_lines(old->second.backend, target.backend)) {
      log_.warn("a route has moved to a backend that lacks the lines of its last one",
                {{"route", route},
                 {"backend", target.backend},
                 {"from", old->second.backend},
                 {"fix", "copy the lines to the new backend, in the settings of every proxy"}});
    }
    if (++lines > kRoutesLoggedMax) continue;
    if (target.options.is_on(route::kRevoked)) {
      log_.warn("a route is closed, because only a revoked token has claimed it",
                {{"route", route},
                 {"backend", target.backend},
                 {"fix", "start its tasks with a valid token, or remove it with `shoal routes --remove`"}});
      continue;
    }
    if (old != before->end()) {
      note_protection(route, old->second, target.options);
    } else {
      note_protection(route, earlier_target(*before, route, target), target.options);
      for (const std::string& path : route::paths_taken_from_wildcards(*before, *logged_routes_, route)) {
        const route::Target earlier = earlier_target(*before, path, target);
        if (earlier.options.is_protected()) note_protection(path, earlier, target.options);
      }
    }
    log_.info("route is in effect",
              {{"route", route}, {"backend", target.backend}, {"options", option_names(target.options)}});
  }
  for (const auto* changed : route::rows_not_in(*before, *logged_routes_)) {
    const auto& [route, target] = *changed;
    if (logged_routes_->contains(route) || ++lines > kRoutesLoggedMax) continue;
    log_.info("route is removed", {{"route", route}, {"backend", target.backend}});
    // The route's requests now take a wider route. If that leads to the same tasks, its protection counts instead.
    const auto wider = logged_routes_->find(router_.facts().route_below(route));
    if (wider != logged_routes_->end() && wider->second.backend == target.backend) {
      note_protection(route, target, wider->second.options);
    }
  }
}

void RouteService::note_protection(const std::string& route, const route::Target& before, const route::Options& after) {
  if (before.options.is_on(route::kRevoked) || after.is_on(route::kRevoked)) return;
  if (before.options.protection() == after.protection() && !status::limits_more(after, before.options)) return;
  protection_changes_.add(before.backend, admission_.roles().revision_of(before.backend), route, before.options, after);
  if (!route::is_looser(after, before.options)) return;
  log_.warn("a route's protection is loosened", {{"route", route},
                                                 {"backend", before.backend},
                                                 {"from", route::protection_text(before.options)},
                                                 {"to", route::protection_text(after)}});
}

std::size_t RouteService::refused_tasks() const { return report().refused_tasks(); }

admin::RouteList RouteService::list() const {
  return report().list(config_.proxy.routes, proxy::own_sections(config_.proxy.lines, "backend"));
}

admin::RouteLookup RouteService::look_up(std::string_view host_and_path, std::string_view port,
                                         const admin::RouteList& all) const {
  return status::look_up_route(host_and_path, port, all, report(), declared_, config_.proxy);
}

void RouteService::add_blockers(admin::Blockers& out) const {
  publisher_.add_blocker(out, "routes are neither added nor changed");
}

}  // namespace shoal::app
