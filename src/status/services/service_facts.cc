#include "status/services/service_facts.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string_view>
#include <utility>

#include "admin/certificates.h"
#include "route/route_map.h"
#include "status/servers/server_list.h"
#include "status/servers/traffic_report.h"
#include "status/sidecar/watched_backends.h"

namespace shoal::status {
namespace {

using sidecar::ErrorSpell;

// HAProxy's counters are read up to this long after a request has failed.
constexpr Duration kCountingLag = 2s;
// An older success says nothing about a worker that now fails its health check.
constexpr Duration kSuccessShowsFor = 1min;

void count_trouble(ServiceFacts::Trouble& trouble, std::string_view example) {
  if (trouble.count++ == 0) trouble.example = example;
}

/// Gatherer holds the state of one call of gather_facts().
class Gatherer {
 public:
  Gatherer(Instant now, const ServiceSources& sources) : now_(now), sources_(sources) {}

  FactsByBackend gather(const CrashLog& crashes) && {
    for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) add_backends(proxy);
    for (const auto& [backend, log] : crashes.backends()) add_crashes(backend, log);
    for (const admin::RouteRow& route : sources_.routes.routes) add_route(route);
    core_.each_server([this](const sidecar::ServerView& server) { add_server(server); });
    for (std::uint32_t i = 0; i < core_.registry().size(); ++i) add_task(core_.registry()[i]);
    for (const admin::Server& row : sources_.servers) add_reason(row);
    FactsByBackend out;
    for (auto& [backend, draft] : drafts_) {
      finish(backend, draft);
      if (draft.is_listed || draft.facts.errors != ErrorSpell::Level::kNone) out.emplace(backend, draft.facts);
    }
    return out;
  }

 private:
  struct Draft {
    ServiceFacts facts{.backend = {}, .needs_tasks = false};
    bool is_listed = false;
    bool has_reason = false;
    Instant ready_since = kNever;  // No worker in rotation has been ready for longer.
    std::map<std::string_view, std::uint64_t> failures_by_task;
  };

  [[nodiscard]] bool is_gone(std::size_t proxy) const {
    return core_.instance(proxy).status().visibility() == sidecar::Visibility::kGone;
  }

  Draft* find(std::string_view backend) {
    const auto found = drafts_.find(backend);
    return found == drafts_.end() ? nullptr : &found->second;
  }

  void add_backends(std::size_t proxy) {
    const sidecar::HaproxyInstance& haproxy = core_.instance(proxy);
    for (const auto& [name, watched] : watched_backends(core_, proxy, sources_.routes)) {
      if (name == route::kClosedBackend) continue;
      Draft& draft = drafts_[name];
      const bool has_static_server =
          haproxy.reader().foreign_servers(name) > 0 && haproxy.meter().servers_of(name).value_or(0) > 0;
      const bool needs_tasks = watched.has_routes ? watched.routes_down > 0 : watched.is_for_tasks;
      draft.facts.needs_tasks = draft.facts.needs_tasks || (needs_tasks && !has_static_server);
      // No client reaches a proxy's backend that has no route, so such a backend is listed only if it has a task.
      const bool has_clients = core_.options().is_proxy ? watched.has_routes : needs_tasks || has_static_server;
      draft.is_listed = draft.is_listed || has_clients;
    }
  }

  /// A worker that has failed at every start has left no server and no route.
  void add_crashes(const std::string& backend, const CrashLog::Backend& log) {
    const bool may_exist = core_.options().is_proxy || core_.instance(0).backends().may_exist(backend);
    if (find(backend) == nullptr && may_exist && log.times.empty() && now_ - log.last_at < CrashLog::kRecent) {
      drafts_[backend].is_listed = drafts_[backend].facts.needs_tasks = true;
    }
    if (Draft* const draft = find(backend)) draft->facts.recent_crashes = log.recent(now_);
  }

  void add_route(const admin::RouteRow& route) {
    Draft* const draft = find(route.backend);
    if (draft == nullptr || route.state == admin::RouteState::kRemoving) return;
    ServiceFacts& facts = draft->facts;
    if (facts.routes++ == 0) facts.first_route = route.route;
    facts.is_in_maintenance = facts.is_in_maintenance || route.state == admin::RouteState::kMaintenance;
    facts.has_protected_route = facts.has_protected_route || route.option(route::kAuth) || route.option(route::kAllow);
    if (route.fault) return count_trouble(facts.closed_routes, route.route + " answers 503: " + *route.fault);
    // A host whose certificate nobody has provided or ordered is served by plain HTTP.
    if (!route.certificate_fault || (!route.certificate_expires_ms && !sources_.orders_certificates)) return;
    // A host with a certificate redirects HTTP to HTTPS, so nobody gets past a certificate that all clients refuse.
    const bool is_closed =
        route.certificate_expires_ms && route.certificate_state != word_of(admin::CertificateState::kUntrusted);
    count_trouble(is_closed ? facts.closed_routes : facts.routes_without_https,
                  "HTTPS fails for " + route.route + ": " + *route.certificate_fault);
  }

  void add_server(const sidecar::ServerView& server) {
    Draft* const draft = find(server.pool);
    if (draft == nullptr || is_gone(server.proxy)) return;
    ServiceFacts& facts = draft->facts;
    const sidecar::TaskRecord* const task =
        server.fact == sidecar::Registry::kNone ? nullptr : &core_.registry()[server.fact];
    const std::string_view name = task == nullptr || task->by_key ? server.server : server.node;
    const auto count_once = [&](ServiceFacts::Trouble& trouble) {
      if (troubled_.emplace(&trouble, name).second) count_trouble(trouble, name);
    };
    // While HAProxy cannot be asked, as during a reload, it is taken to have what it had.
    const bool is_read = core_.instance(server.proxy).status().visibility() == sidecar::Visibility::kRead;
    if (!(is_read ? server.row->gets_requests() : server.row->was_in_rotation())) {
      if (server.is_ejected) count_once(facts.ejected);
      if (task != nullptr && server.observed.is_operators()) out_by_hand_.insert(task->index);
      return;
    }
    if (task != nullptr) in_rotation_.insert(task->index);
    const sidecar::Cause cause = server.row->decision().cause;
    const bool is_unready = server.held && (cause == sidecar::Cause::kUnready || cause == sidecar::Cause::kExited);
    const bool is_hung = sources_.hung.is_hung(server);
    if (is_unready || is_hung) return count_once(is_hung ? facts.hung : facts.unready);
    ++facts.sound_servers;
    if (fails_clients(now_, *server.row)) count_once(facts.failing);
    const Instant ready_since = task == nullptr ? kNever : task->announcement.ready_since();
    draft->ready_since = earlier(draft->ready_since, ready_since == kNever ? Instant{} : ready_since);
    std::uint64_t& failures = draft->failures_by_task[name];
    for (std::size_t age = 0; age < sidecar::ServerTraffic::kBuckets; ++age) {
      failures += server.row->traffic().bucket(now_, age).failures;
    }
  }

  void add_task(const sidecar::TaskRecord& task) {
    if (!task.used || in_rotation_.contains(task.index)) return;
    if (!task.announcement.exists()) return add_starting_task(task);
    Draft* const draft = find(task.announcement->pool.view());
    if (draft == nullptr) return;
    if (task.is_expected_back()) {
      ++draft->facts.sound_servers;
    } else if (out_by_hand_.contains(task.index) || is_task_out_by_hand(core_, task.index)) {
      ++draft->facts.tasks_out_by_hand;
    } else if (is_live_task(core_, task.index)) {
      count_trouble(draft->facts.idle_tasks, "its tasks are not ready");
    } else {
      return;
    }
    draft->is_listed = true;
  }

  void add_starting_task(const sidecar::TaskRecord& task) {
    if (!task.is_present() || sources_.tags.find(task, "state") != word_of(admin::TaskState::kStarting)) return;
    for (const std::string_view backend : backends_named_by(task, sources_.tags, default_backend())) {
      Draft* const draft = find(backend);
      if (draft != nullptr) count_trouble(draft->facts.idle_tasks, std::string(task.node.view()) + " is starting");
    }
  }

  void add_reason(const admin::Server& row) {
    Draft* const draft = find(row.pool);
    const bool is_idle = row.proxies_in_rotation == 0 && !row.by_hand && row.state != admin::ServerState::kGone;
    if (draft == nullptr || !is_idle || row.reason.empty() || std::exchange(draft->has_reason, true)) return;
    draft->facts.idle_tasks.example = (row.node.empty() ? row.address : row.node) + ": " + row.reason;
  }

  /// Returns true if the errors came from an outage that is over, or from workers that have all been replaced since.
  [[nodiscard]] static bool is_outdated(const ErrorSpell& spell, bool had_server, const Draft& draft) {
    return draft.ready_since != kNever && (!had_server || spell.failed_at() - kCountingLag < draft.ready_since);
  }

  void finish(const std::string& backend, Draft& draft) const {
    ServiceFacts& facts = draft.facts;
    facts.backend = backend;
    facts.needs_tasks = facts.needs_tasks || facts.hung || facts.unready;
    facts.haproxies = static_cast<std::uint32_t>(core_.proxies());
    for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
      facts.haproxies_gone += is_gone(proxy) ? 1 : 0;
      facts.haproxies_silent += is_silent(now_, core_.instance(proxy)) ? 1 : 0;
    }
    add_errors(draft);
    std::uint64_t all = 0;
    for (const auto& [task, failures] : draft.failures_by_task) all += failures;
    for (const auto& [task, failures] : draft.failures_by_task) {
      if (draft.failures_by_task.size() > 1 && failures >= 3 && 5 * failures >= 4 * all) facts.blamed_task = task;
    }
  }

  void add_errors(Draft& draft) const {
    ServiceFacts& facts = draft.facts;
    bool do_all_fail = true;
    for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
      const sidecar::BackendMeter& meter = core_.instance(proxy).meter();
      const sidecar::ClientTraffic* const clients = meter.clients_of(facts.backend);
      if (clients == nullptr || clients->requests() == 0) continue;
      const Instant served_at = clients->served_at();
      facts.has_just_served = facts.has_just_served || (served_at != kNever && now_ - served_at < kSuccessShowsFor);
      const ErrorSpell& spell = clients->errors();
      const bool is_current = !is_outdated(spell, meter.servers_of(facts.backend) != 0U, draft);
      const ErrorSpell::Level level = is_current ? spell.level(now_) : ErrorSpell::Level::kNone;
      do_all_fail = do_all_fail && level == ErrorSpell::Level::kAll;
      if (level == ErrorSpell::Level::kNone) continue;
      facts.requests += spell.requests();
      facts.failures += spell.failures();
      facts.failures_in_a_row += spell.failures_in_a_row();
    }
    if (facts.failures > 0) facts.errors = do_all_fail ? ErrorSpell::Level::kAll : ErrorSpell::Level::kSome;
  }

  [[nodiscard]] std::string_view default_backend() const { return core_.options().registry.default_pool.view(); }

  Instant now_;
  const ServiceSources& sources_;
  const sidecar::Core& core_ = sources_.core;
  std::map<std::string, Draft, std::less<>> drafts_;
  // A task has a server in each HAProxy, but counts once. These two hold the indices of records.
  std::set<std::uint32_t> in_rotation_;
  std::set<std::uint32_t> out_by_hand_;
  std::set<std::pair<const ServiceFacts::Trouble*, std::string_view>> troubled_;
};

bool has_seen_haproxy(const sidecar::Core& core) {
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    const bool is_gone = core.instance(proxy).status().visibility() == sidecar::Visibility::kGone;
    // If shoal only writes haproxy.cfg, HAProxy need not have a socket.
    if (core.compared_at(proxy) != kNever || (is_gone && !core.options().reads_only)) return true;
  }
  return false;
}

}  // namespace

bool is_silent(Instant now, const sidecar::HaproxyInstance& haproxy) {
  constexpr Duration kReloadTakesMost = 10s;
  const Instant since = haproxy.meter().down_since();
  return since != kNever && now - since >= kReloadTakesMost;
}

FactsByBackend gather_facts(Instant now, const ServiceSources& sources, const CrashLog& crashes) {
  return has_seen_haproxy(sources.core) ? Gatherer(now, sources).gather(crashes) : FactsByBackend();
}

}  // namespace shoal::status
