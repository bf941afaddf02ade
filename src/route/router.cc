#include "route/router.h"

#include <algorithm>
#include <tuple>

#include "route/answers.h"
#include "route/inheritance.h"
#include "route/option_values.h"
#include "route/same_pages.h"
#include "route/variant_order.h"

namespace shoal::route {
namespace {

// A refusal lists the names in proxy.auth up to about this length, so that it fits into the response to a task.
constexpr std::size_t kNamesShownSize = 100;

bool grants(const Router::Grant& verdict, std::string_view route) {
  return std::find(verdict.granted.begin(), verdict.granted.end(), route) != verdict.granted.end();
}

/// Returns true if the task, once it is ready, ends the demands of the tasks that have left a backend without a rule.
bool is_plain_successor(const Router::Task& task) {
  return task.is_ready && task.role == Role::kChosen && task.version.empty();
}

}  // namespace

void Router::set_rules(Rules rules) {
  rules_ = std::move(rules);
  fixed_backends_.clear();
  for (const auto& [route, target] : rules_.fixed) fixed_backends_.insert(target.backend);
  retire_all_demands();
  ++rule_changes_;
  must_review_all_ = true;
}

void Router::set_lines(BackendLines lines) {
  lines_ = std::move(lines);
  must_review_all_ = true;
}

bool Router::loses_lines(std::string_view from, std::string_view to) const {
  const auto had = lines_.find(from);
  if (had == lines_.end()) return false;
  const auto gets = lines_.find(to);
  if (gets == lines_.end()) return !had->second.empty();
  return !std::includes(gets->second.begin(), gets->second.end(), had->second.begin(), had->second.end());
}

std::string Router::guard_of(const std::string& route, const std::string& backend) const {
  if (lines_.empty()) return {};
  const Entry* const entry = table_.find(route);
  if (entry != nullptr && entry->target.backend == backend) return {};
  if (entry != nullptr && loses_lines(entry->target.backend, backend)) return entry->target.backend;
  const std::string namesake = route == kAnyHost ? rules_.default_backend : backend_name_of(route);
  return loses_lines(namesake, backend) ? namesake : "";
}

void Router::set_knowledge(const Knowledge& knowledge) {
  if (std::exchange(knowledge_, knowledge) == knowledge) return;
  has_news_ = true;
  if (!revoked_backends_.empty()) ++rule_changes_;
  retire_all_demands();
}

const Router::Grant& Router::set_task(std::int64_t now_ms, TaskId id, Task task) {
  const auto [known, is_new] = tasks_.try_emplace(id);
  Claimant& claimant = known->second;
  if (!is_new && claimant.task == task) return claimant.verdict;
  if (claimant.task.backend != task.backend) leave_backend(id, claimant);
  if (const auto backend = backends_.find(task.backend); backend != backends_.end()) backend->second.disputes.clear();
  has_news_ = has_news_ || claimant.task.role != task.role || claimant.task.is_canary != task.is_canary;
  if (claimant.task.former.empty())
    claimant.had_its_options = claimant.verdict.is_admitted && !claimant.verdict.has_pending_options;
  claimant.task = std::move(task);
  claimant.claims = claims_of(claimant.task.declaration);
  claimant.signature = claimant.task.declaration.is_protected() ? protection_signature(claimant.claims) : "";
  store(now_ms, id, claimant, judge(now_ms, id, claimant));
  return claimant.verdict;
}

void Router::remove_task(TaskId id) {
  const auto known = tasks_.find(id);
  if (known == tasks_.end()) return;
  leave_backend(id, known->second);
  unsettled_.erase(id);
  tasks_.erase(known);
}

void Router::leave_backend(TaskId id, Claimant& claimant) {
  const std::optional<Task> task = std::exchange(claimant.counted, std::nullopt);
  if (!task) return;
  uncount(*task);
  note_stripping(*task);
  note_claims_changed(task->backend);
  const auto known = backends_.find(task->backend);
  known->second.tasks.erase(id);
  known->second.disputes.clear();
  if (known->second.tasks.empty()) {
    backends_.erase(known);
    has_news_ = true;
  }
  retire_demands(task->backend);
}

void Router::uncount(const Task& task) {
  backends_.find(task.backend)->second.ready_tasks -= is_plain_successor(task) ? 1 : 0;
  if (!may_serve(task.role)) return;
  for (const Demands::Saved& demand : demands_of(task)) demands_.release(demand);
}

void Router::retire_demands(const std::string& backend) {
  const auto known = backends_.find(backend);
  const bool has_successor = known != backends_.end() && known->second.ready_tasks > 0;
  const bool is_routed = table_.is_owner(backend) || fixed_backends_.contains(backend) || is_former_owner(backend);
  if ((has_successor || !is_routed) && demands_.retire(backend, knowledge_.has_all_tasks, !is_routed)) ++rule_changes_;
}

void Router::retire_all_demands() {
  for (const std::string& backend : demands_.backends()) retire_demands(backend);
}

void Router::store(std::int64_t now_ms, TaskId id, Claimant& claimant, Grant verdict) {
  const Task& task = claimant.task;
  const bool was_counted = claimant.counted && claimant.counted->declaration == task.declaration;
  const bool ends_trial = claimant.counted && !claimant.counted->former.empty() && task.former.empty();
  const bool is_changed = claimant.verdict.granted != verdict.granted || claimant.counted != task;
  if (is_changed && verdict.is_admitted) note_claims_changed(task.backend);
  const std::optional<Task> tried = ends_trial && verdict.is_admitted ? claimant.counted : std::nullopt;
  if (!verdict.is_admitted) {
    leave_backend(id, claimant);
  } else if (claimant.counted != task) {
    Backend& backend = backends_.try_emplace(task.backend, Backend{{}, now_ms}).first->second;
    backend.tasks.insert(id);
    backend.ready_tasks += is_plain_successor(task) ? 1 : 0;
    if (claimant.counted) carry_demand_over(*claimant.counted, task);
    for (const Demands::Saved& demand : demands_of(task)) {
      if (may_serve(task.role) && demands_.add(demand, changes() + 1)) ++rule_changes_;
    }
    if (const std::optional<Task> before = std::exchange(claimant.counted, task)) uncount(*before);
    if (!was_counted) note_stripping(task);
    retire_demands(task.backend);
  }
  if (verdict.is_admitted && task.declaration.is_protected()) {
    verdict.protected_from = was_counted ? claimant.verdict.protected_from : demands_.first_change(demand_of(task));
  }
  if (claimant.verdict.deferred != verdict.deferred) ++rule_changes_;
  if (verdict.waits || verdict.has_pending_options || !verdict.refusal.empty() || !verdict.deferred.empty()) {
    unsettled_.insert(id);
  } else {
    unsettled_.erase(id);
  }
  claimant.verdict = std::move(verdict);
  if (tried) end_trial(now_ms, *tried, claimant.claims);
  if (!task.former.empty()) give_up_narrower_routes(now_ms, claimant);
}

bool Router::is_allowed(std::string_view route) const {
  if (needs_proxy(route) && !rules_.applies_options) return false;
  if (host_of(route) == kAnyHost) return !rules_.default_backend.empty();
  return rules_.domains.empty() || is_under(host_of(route), rules_.domains);
}

bool Router::gives_default_route() const {
  const Entry* const entry = table_.find(kAnyHost);
  return rules_.domains.empty() || rules_.is_default_backend_named ||
         (entry != nullptr && entry->target.backend == rules_.default_backend);
}

bool Router::is_claimed(std::string_view route, const Backend& backend) const {
  return std::any_of(backend.tasks.begin(), backend.tasks.end(),
                     [&](TaskId id) { return upholds(tasks_.find(id)->second, route); });
}

bool Router::upholds(const Claimant& claimant, std::string_view route) const {
  return claimant.task.role == Role::kRolledBack ? needs(claimant, route) : grants(claimant.verdict, route);
}

bool Router::is_left_over(std::string_view route) const {
  const auto row = table_.rows().find(route);
  if (row == table_.rows().end() || rules_.fixed.contains(route) || !knows_tasks_of(row->second.entry)) return false;
  const auto backend = backends_.find(row->second.entry.target.backend);
  return backend != backends_.end() && !is_claimed(route, backend->second);
}

Router::Claim Router::weigh(std::int64_t now_ms, TaskId id, const Task& task, const std::string& route,
                            const Target& wanted) const {
  const auto refused = [&route](const std::string& why) { return Claim{Outcome::kRefused, about_route(route, why)}; };
  const auto barred = [&route](std::string_view option) {
    const std::string why =
        "has another task." + std::string(option) + " in its backend's other tasks; stop those first";
    return Claim{Outcome::kRefused, about_route(route, why), true};
  };
  if (const auto fixed = rules_.fixed.find(route); fixed != rules_.fixed.end()) {
    if (fixed->second.backend != wanted.backend) {
      return refused("leads to the backend `" + fixed->second.backend + "` by proxy.routes; change one of the two");
    }
    const bool disagrees = !decides_stripping(fixed->second.options) && strips_differently(id, route, wanted);
    return disagrees ? barred(kStripPrefix) : Claim{Outcome::kHeld};
  }
  if (task.declaration.routes.empty() && !gives_default_route()) {
    if (!knowledge_.has_peers_routes) return {Outcome::kWaits};
    return {Outcome::kRefused,
            "the task has no route, and a proxy with proxy.domains gives it none; set --route to its host, or to '*' "
            "for all unknown hosts"};
  }
  if (route == kAnyHost && !is_allowed(route)) return refused("needs `shoal proxy`");
  if (!rules_.applies_options && (needs_proxy(route) || wanted.options.is_on(kRedirectTo))) {
    return refused("needs `shoal proxy`, and a HAProxy with Lua");
  }
  if (!is_allowed(route)) return refused("is not under proxy.domains; add its domain there, or change the route");
  const Entry* const entry = table_.find(route);
  const bool is_owned = entry != nullptr && !entry->is_removed();
  const bool is_own = is_owned && entry->target.backend == wanted.backend;
  if (const std::string other = wanted.sponsor.is_unnamed ? variant_hiding(route, wanted.backend) : "";
      !other.empty()) {
    return refused("needs a token that names it, because it narrows " + about_route(other, "of another backend"));
  }
  const OptionSpec* const conflict = is_own ? wanted.options.conflict_with(entry->target.options) : nullptr;
  if (is_own && conflict == nullptr) return {Outcome::kHeld};
  if (const std::string guard = guard_of(route, wanted.backend); !guard.empty()) {
    return {Outcome::kGuarded, about_route(route, "would lose the lines of the backend `" + guard +
                                                      "`; keep that name with --backend, or give `" + wanted.backend +
                                                      "` the same lines in the proxy's settings")};
  }
  if (is_owned && !is_own && wanted.sponsor.is_unnamed && !task.permit.backends.contains(entry->target.backend)) {
    return refused("belongs to the backend `" + entry->target.backend +
                   "`; get a token that names it with its conditions");
  }
  // No task can defend a route that a revoked token has set up, or a variant against the token that names it.
  const bool is_outranked = is_owned && !is_own && wanted.sponsor.outranks(entry->target.sponsor);
  const bool is_forfeit = is_owned && is_revoked(*entry) && valid_claim_of(route, entry->target.backend) == nullptr &&
                          (is_own || !may_have_unknown_tasks(now_ms, *entry));
  if (is_owned && !is_outranked && !is_forfeit) {
    const std::string& owner = entry->target.backend;
    const auto tasks = backends_.find(owner);
    if (tasks != backends_.end() && tasks->second.tasks.size() > tasks->second.tasks.count(id)) {
      if (!is_own) {
        return refused("belongs to the backend `" + owner + "`, " +
                       (is_claimed(route, tasks->second)
                            ? "which has tasks; stop those, or join it with --backend " + owner
                            : "whose tasks no longer claim it; free it with `shoal routes --remove`"));
      }
      return barred(conflict->name);
    }
    if (is_own && !task.former.empty()) return {Outcome::kHeld};
    if (may_have_unknown_tasks(now_ms, *entry)) return {Outcome::kWaits, {}, is_own};
    if (!is_own && awaits_restart(now_ms, task, owner)) return {Outcome::kWaits};
  }
  if (!knowledge_.has_peers_routes) return {Outcome::kWaits};
  if (!is_owned && header_routes_beside(route).size() >= kHeaderRoutesMax) {
    return refused("exceeds the limit of " + std::to_string(kHeaderRoutesMax) +
                   " routes that differ only in their headers; remove unused ones with `shoal routes --remove`");
  }
  if (!is_owned && wanted.sponsor.is_unnamed && has_half_of_header_routes(route, wanted)) {
    return refused("exceeds the limit of " + std::to_string(kHeaderRoutesMax / 2) +
                   " variants that a token does not name; get a token that names it with its conditions");
  }
  const bool lacks_room = (!is_owned && table_.live() >= kRoutesMax) ||
                          (!table_.is_owner(wanted.backend) && table_.owners() >= kBackendsMax);
  if (!lacks_room) return {Outcome::kFree};
  return refused("exceeds the limit of " + std::to_string(kRoutesMax) + " routes and " + std::to_string(kBackendsMax) +
                 " backends; remove unused ones with `shoal routes --remove`");
}

bool Router::strips_differently(TaskId id, const std::string& route, const Target& wanted) const {
  const auto backend = backends_.find(wanted.backend);
  if (backend == backends_.end() || path_of(route).size() <= 1) return false;
  // The admitted tasks agree with each other, so the first one that claims the route speaks for all.
  for (const TaskId other : backend->second.tasks) {
    for (const ClaimedRoute& claimed : tasks_.find(other)->second.claims.routes) {
      if (other != id && claimed.route == route) return claimed.options.conflict_with(wanted.options) != nullptr;
    }
  }
  return false;
}

void Router::note_stripping(const Task& task) {
  if (fixed_backends_.contains(task.backend) && task.declaration.routes.find('/') != std::string::npos) ++rule_changes_;
}

StrippedPaths Router::stripped_paths_of(std::string_view backend) const {
  StrippedPaths out;
  if (const auto known = backends_.find(backend); known != backends_.end()) {
    for (const TaskId id : known->second.tasks) out.add(tasks_.find(id)->second.claims);
  }
  // The demands speak for the tasks that are restarting, or that this proxy has not heard from since its own start.
  demands_.add_stripped_paths(backend, out);
  return out;
}

std::string Router::variant_hiding(const std::string& route, const std::string& backend) const {
  const Entry* const own = table_.find(route);
  const bool is_held = own != nullptr && own->target.backend == backend;
  if (is_held && !own->target.sponsor.is_unnamed && own->target.sponsor.token != 0) return {};
  for (const auto& [other, target] : rules_.fixed) {
    if (target.backend != backend && narrows_variant(route, other)) return other;
  }
  for (const char* const mark : {"[", "/["}) {
    const std::string start = std::string(without_conditions(route)) + mark;
    for (auto row = table_.rows().lower_bound(start); row != table_.rows().end() && row->first.starts_with(start);
         ++row) {
      const Entry& entry = row->second.entry;
      const bool is_elder = !is_held || !entry.target.sponsor.is_unnamed || entry.since_ms < own->since_ms;
      if (entry.is_removed() || entry.target.backend == backend || !is_elder) continue;
      if (narrows_variant(route, row->first)) return row->first;
    }
  }
  return {};
}

std::vector<const Target*> Router::header_routes_beside(const std::string& route) const {
  std::vector<const Target*> out;
  const std::string_view plain = without_headers(route);
  if (plain.size() == route.size()) return out;
  const std::string start = std::string(plain) + "[";
  for (auto row = table_.rows().lower_bound(start); row != table_.rows().end() && row->first.starts_with(start);
       ++row) {
    const Entry& entry = row->second.entry;
    if (!entry.is_removed() && without_headers(row->first) == plain) out.push_back(&entry.target);
  }
  return out;
}

bool Router::has_half_of_header_routes(const std::string& route, const Target& wanted) const {
  std::size_t count = 0;
  for (const Target* const other : header_routes_beside(route)) {
    const bool is_of_service = other->sponsor.token == wanted.sponsor.token || other->backend == wanted.backend;
    count += is_of_service && other->sponsor.is_unnamed ? 1 : 0;
  }
  return count >= kHeaderRoutesMax / 2;
}

bool Router::may_have_unknown_tasks(std::int64_t now_ms, const Entry& entry) const {
  const auto named = new_owners_ms_.find(entry.target.backend);
  return !knows_tasks_of(entry) || (named != new_owners_ms_.end() && now_ms - named->second < kNewOwnerWaitMs);
}

bool Router::are_options_wanted(std::int64_t now_ms, const std::string& route, const Entry& entry, const Task& asker) {
  const std::string_view pairs = entry.target.options.pairs();
  // A task that we have not discovered yet may have declared the entry's NAME=VALUE options, so keep them. An entry
  // without such options gets no such protection, so that a task which adds the first options does not have to wait.
  // A reload, or a command that is newer than the entry, need not wait for that. An entry that is newer than our rule
  // may come from a proxy that has a newer rule.
  const bool is_commanded = asker.revision > static_cast<std::uint64_t>(entry.version) || !asker.former.empty();
  const bool may_be_wanted = !pairs.empty() || !asker.version.empty();
  if (may_be_wanted && !is_commanded && may_have_unknown_tasks(now_ms, entry)) return true;
  const auto backend = backends_.find(entry.target.backend);
  if (backend == backends_.end()) return false;
  const auto declares_them = [&](TaskId id) {
    const Claimant& claimant = tasks_.find(id)->second;
    const Options* const options = options_of(claimant.claims, route);
    const bool is_declared = (options != nullptr ? *options : claimant.claims.shared).pairs() == pairs;
    const bool yields = claimant.task.is_canary && !asker.is_canary;
    return is_declared && !yields && claimant.task.role == Role::kChosen && grants(claimant.verdict, route);
  };
  std::optional<TaskId>& witness = backend->second.disputes[route].witness;
  if (witness && declares_them(*witness)) return true;
  const std::set<TaskId>& tasks = backend->second.tasks;
  const auto found = std::find_if(tasks.begin(), tasks.end(), declares_them);
  if (found != tasks.end()) witness = *found;
  return found != tasks.end();
}

bool Router::settle_options(std::int64_t now_ms, const ClaimedRoute& claimed, const Claimant& claimant) {
  const auto& [route, wanted] = claimed;
  const Task& task = claimant.task;
  const Entry* const entry = table_.find(route);
  if (entry == nullptr || rules_.fixed.contains(route)) return true;
  if (entry->target.options.pairs() == wanted.pairs()) {
    vouch_for(route, *entry, task, !grants(claimant.verdict, route));
    return true;
  }
  if (task.role != Role::kChosen) return true;
  if (task.is_canary && (entry->origin.version != task.version || entry->has_former_options())) return false;
  if (!task.is_ready || !knowledge_.has_peers_routes) return false;
  const bool is_overruled = is_revoked(*entry) || takes_back(claimant, route, *entry);
  if (!is_overruled && are_options_wanted(now_ms, route, *entry, task)) return false;
  // Proxies that see different tasks could overwrite each other's options forever. To break the tie, a proxy that has
  // already rewritten the options once gives way to options that sort after its own.
  if (const auto backend = backends_.find(task.backend); backend != backends_.end()) {
    const bool has_rewritten = std::exchange(backend->second.disputes[route].has_rewritten, true);
    if (has_rewritten && entry->target.options.pairs() > wanted.pairs()) return false;
  }
  // Keep since_ms, the time at which the backend got the route. If that time advanced, the other proxies would see a
  // later, competing claim and restore their own entry.
  const std::int64_t version = std::max(now_ms, entry->next_version());
  const bool is_undone = entry->has_former_options() && entry->origin.former.options == wanted;
  const Origin origin = is_undone ? Origin() : origin_for(route, task, true);
  table_.put(route, {sponsored_target(claimed, task), entry->since_ms, version, origin});
  has_news_ = true;
  return true;
}

std::string Router::objection_to_task(const Claimant& claimant) const {
  const Task& task = claimant.task;
  if (revoked_.contains(task.permit.token)) return "the task's token is revoked; get a new one from `shoal token`";
  if (task.backend.starts_with(kReservedPrefix) || rules_.reserved.contains(task.backend)) {
    return "the proxy uses the name `" + task.backend + "` itself; choose another with --backend";
  }
  if (!rules_.applies_options && task.declaration.is_protected()) {
    return "the route options auth and allow need `shoal proxy`, and a HAProxy with Lua; this HAProxy would serve the "
           "task without them";
  }
  // Under a rule other versions may be serving, so a task that would close their routes stays out instead.
  if (!task.version.empty() && !demands_.applies(task.backend, claimant.signature)) {
    const std::string unknown = unknown_auth_of(claimant);
    if (!unknown.empty()) return unknown + "; the task gets no requests until you correct or define the name";
  }
  return claimant.claims.option_fault;
}

std::string Router::unknown_auth_of(const Claimant& claimant) const {
  const auto fault_of = [&](const std::string& route, const Options& declared) -> std::string {
    const auto fixed = rules_.fixed.find(route);
    const Options options = fixed == rules_.fixed.end() ? declared : declared.overridden_by(fixed->second.options);
    for (const std::string& name : options.values_of(kAuth)) {
      if (name == kOff || rules_.auth_names.contains(name)) continue;
      std::string defined;
      for (const std::string& one : rules_.auth_names) {
        if (defined.size() < kNamesShownSize) defined.append(defined.empty() ? ", which has " : ", ").append(one);
      }
      return std::string("auth=").append(name).append(" is not in the proxy's setting proxy.auth").append(defined);
    }
    return {};
  };
  if (!claimant.task.declaration.is_protected()) return {};
  if (claimant.claims.routes.empty()) return fault_of({}, claimant.claims.shared);
  for (const auto& [route, options] : claimant.claims.routes) {
    if (std::string fault = fault_of(route, options); !fault.empty()) return fault;
  }
  return {};
}

Router::Grant Router::judge(std::int64_t now_ms, TaskId id, const Claimant& claimant) {
  if (std::string objection = objection_to_task(claimant); !objection.empty()) {
    return {{}, std::move(objection), false, false};
  }
  const Task& task = claimant.task;
  Grant out{{}, claimant.claims.route_fault};
  std::vector<ClaimedRoute> routes = claimant.claims.routes;
  const bool is_routed = table_.is_owner(task.backend) || fixed_backends_.contains(task.backend);
  // If another route leads to the default backend, its tasks have their requests, and need not hear of a refusal.
  const bool wants_default_route = !is_routed || gives_default_route() || rules_.fixed.contains(kAnyHost);
  if (task.declaration.routes.empty() && task.backend == rules_.default_backend && wants_default_route) {
    routes.push_back({std::string(kAnyHost), claimant.claims.shared});
  }
  const auto target_of = [&task](const ClaimedRoute& one) { return sponsored_target(one, task); };
  bool is_barred = false;
  for (const ClaimedRoute& claimed : routes) {
    const Claim claim = weigh(now_ms, id, task, claimed.route, target_of(claimed));
    is_barred = is_barred || claim.bars_task;
    if (claim.outcome != Outcome::kGuarded) continue;
    if (out.guarded.empty()) out.refusal = claim.refusal;
    out.guarded.push_back(claimed.route);
  }
  for (const ClaimedRoute& claimed : routes) {
    const Claim claim = weigh(now_ms, id, task, claimed.route, target_of(claimed));
    // `guarded` lists the routes that were refused because the task's backend lacks the haproxy.cfg lines that protect
    // them, such as a password check. If there are any, grant no other new route either. It would lead to the same
    // service without that protection.
    if (!out.guarded.empty() && claim.outcome != Outcome::kHeld && !claim.bars_task) continue;
    // Normally only a ready task gets a new route. But a task becomes ready only after it is admitted, and it is
    // admitted only with its protected routes, so those are granted at once.
    const bool is_essential = has_own_protection(claimed, claimant.claims);
    const bool is_deferred = claim.outcome == Outcome::kFree && defers(claimant, is_essential, is_routed);
    if (is_deferred && task.role != Role::kUndecided) {
      out.deferred.push_back(claimed.route);
      continue;
    }
    const bool takes_it =
        claim.outcome == Outcome::kFree && (task.is_ready || is_essential) && !is_barred && !is_deferred;
    if (takes_it && !task.former.empty()) note_trial_route(claimed.route);
    if (claim.outcome == Outcome::kHeld && !task.former.empty())
      change_in_place(now_ms, claimed.route, target_of(claimed));
    if (takes_it) write(now_ms, claimed.route, target_of(claimed), origin_for(claimed.route, task, is_routed));
    if (takes_it || claim.outcome == Outcome::kHeld) {
      out.granted.push_back(claimed.route);
      if (!is_barred && !settle_options(now_ms, claimed, claimant)) out.has_pending_options = true;
    } else if (claim.outcome != Outcome::kRefused) {
      out.waits = true;
    } else if (out.refusal.empty() || claim.bars_task) {
      out.refusal = claim.refusal;
    }
  }
  out.is_admitted = !is_barred && (out.refusal.empty() || out.waits || !out.granted.empty() || !out.deferred.empty());
  for (const ClaimedRoute& claimed : routes) {
    const bool is_deferred = std::find(out.deferred.begin(), out.deferred.end(), claimed.route) != out.deferred.end();
    if (has_own_protection(claimed, claimant.claims) && !grants(out, claimed.route) && !is_deferred) {
      out.is_admitted = false;
    }
  }
  if (out.refusal.empty()) {
    out.refusal = unknown_auth_of(claimant);
    out.is_closed = !out.refusal.empty();
    if (out.is_closed) out.refusal += "; the route answers 503 until you correct or define the name";
  }
  return out;
}

void Router::write(std::int64_t now_ms, std::string_view route, const Target& target, const Origin& origin) {
  const Entry* const before = table_.find(route);
  const std::int64_t version = std::max(now_ms, before == nullptr ? 0 : before->next_version());
  table_.put(route, {target, version, version, origin});
  // A named variant can displace or hide the variants of other tasks.
  must_review_all_ = must_review_all_ || (target.sponsor.token != 0 && route != without_conditions(route));
  has_news_ = true;
}

void Router::merge(std::int64_t now_ms, std::string_view route, const Entry& theirs) {
  const Entry* const ours = table_.find(route);
  if (ours != nullptr && !theirs.is_newer_than(*ours)) return;
  const bool is_owned = ours != nullptr && !ours->is_removed();
  // Reassert our earlier entry if its backend still claims the route, and has had tasks since before the peer's entry
  // was made. Do so even if the peer's entry is a removal or names the same backend. Accepting such an entry would
  // advance since_ms, and a competing backend could then appear to have been first.
  if (is_owned && ours->since_ms < theirs.since_ms && !theirs.target.sponsor.outranks(ours->target.sponsor)) {
    const auto owner = backends_.find(ours->target.backend);
    // A task on standby does not defend a route that the peer may have taken back from its version.
    const bool is_taken_back = theirs.is_removed() && !ours->origin.version.empty() && !ours->has_former_options();
    if (owner != backends_.end() && owner->second.has_tasks_since_ms < theirs.since_ms &&
        (is_taken_back ? is_needed(route, owner->second) : is_claimed(route, owner->second))) {
      table_.put(route, {ours->target, ours->since_ms, theirs.next_version(), ours->origin});
      return;
    }
  }
  const bool changes_owner = is_owned && ours->target != theirs.target;
  if (!table_.put(route, theirs)) return;
  if (!theirs.is_removed()) new_owners_ms_[theirs.target.backend] = now_ms;
  must_review_all_ = must_review_all_ || changes_owner;
  has_news_ = true;
}

std::string Router::remove_route(std::int64_t now_ms, std::string_view route) {
  std::string reason = objection_to_removal(route).reason;
  if (!reason.empty()) return reason;
  write(now_ms, route, {});
  must_review_all_ = true;  // A rolled-back task that claims the route must be judged again.
  retire_all_demands();
  return {};
}

std::string Router::set_maintenance(std::int64_t now_ms, std::string_view backend, std::string_view message) {
  if (!rules_.applies_options) return "the maintenance page needs `shoal proxy`, and a HAProxy with Lua";
  if (!is_backend_name(backend) || backend.starts_with(kReservedPrefix)) return "that is not the name of a backend";
  Target target{std::string(backend)};
  const bool is_blank = message.find_first_not_of(' ') == std::string_view::npos;
  // The stored value "off" means no maintenance, so a message that is exactly that word gets a space after it.
  const std::string text =
      is_blank ? std::string(kDefaultMaintenanceMessage) : std::string(message).append(message == kOff ? " " : "");
  const std::string wrong = target.options.set(*find_option(kMaintenance), text);
  if (text.size() > kMaintenanceMessageMax ||
      target.options.pairs().size() > kMaintenance.size() + 1 + kMaintenanceMessageMax) {
    return "the message is too long; it may have " + std::to_string(kMaintenanceMessageMax) +
           " bytes, and each space or special character counts as three";
  }
  if (!wrong.empty()) return "the message " + wrong;
  if (maintenance_of(backend) != text) write(now_ms, maintenance_key(backend), target);
  return maintenance_of(backend) == text ? "" : "the route table is full; remove routes with `shoal routes --remove`";
}

std::string Router::end_maintenance(std::int64_t now_ms, std::string_view backend) {
  if (maintenance_of(backend)) write(now_ms, maintenance_key(backend), {});
  return {};
}

std::optional<std::string> Router::maintenance_of(std::string_view backend) const {
  const Entry* const entry = table_.find(maintenance_key(backend));
  if (entry == nullptr || !entry->target.options.is_on(kMaintenance)) return std::nullopt;
  return entry->target.options.value_of(kMaintenance);
}

Router::Objection Router::objection_to_removal(std::string_view route) const {
  const auto needed = [route](const std::string& why) { return Objection{about_route(route, why), true}; };
  if (rules_.fixed.contains(route)) return needed("is in proxy.routes; remove it there");
  const Entry* const entry = table_.find(route);
  if (entry == nullptr || entry->is_removed() || is_maintenance_key(route)) {
    if (in_force().contains(route))
      return needed("serves another route's protection or ACME's challenges, and ends with the route above it");
    return {about_route(route, "does not exist; `shoal routes` lists all")};
  }
  const auto claims =
      std::count_if(tasks_.begin(), tasks_.end(), [&](const auto& task) { return upholds(task.second, route); });
  if (claims > 0) return needed("is claimed by " + std::to_string(claims) + " of the running tasks; stop them first");
  for (const TaskId id : unsettled_) {
    const Claimant& claimant = tasks_.find(id)->second;
    const std::vector<std::string>& guarded = claimant.verdict.guarded;
    if (std::find(guarded.begin(), guarded.end(), route) == guarded.end()) continue;
    return needed("is wanted by the backend `" + claimant.task.backend +
                  "`, which lacks its lines; give it those lines, or stop its tasks first");
  }
  if (const std::string heir = heir_of(route, *entry); !heir.empty()) {
    return needed("protects " + heir + "; first give that route its own auth or allow, which may be off");
  }
  if (!knows_tasks_of(*entry)) return {"the proxy has just started, and may not know all tasks; try again in a minute"};
  return {};
}

std::string Router::heir_of(std::string_view route, const Entry& entry, std::int64_t since_ms) const {
  if (!entry.target.options.is_protected()) return {};
  // A task whose reload has given up a protected route has declared that its other routes do not need that protection.
  const bool protects_same_pages = !given_up_.contains(std::string(route));
  const Routes before = in_force_without({}, protects_same_pages);
  for (const auto& [other, target] : in_force_without(route, protects_same_pages)) {
    const auto was = before.find(other);
    if (was == before.end() || (tasks_of(target.backend) == 0 && !rules_.fixed.contains(other))) continue;
    if (const Entry* const own = table_.find(other); own != nullptr && own->since_ms < since_ms) continue;
    const auto is_claimed_or_fixed = [&, &other = other, &target = target] {
      return rules_.fixed.contains(other) || is_claimed(other, backends_.find(target.backend)->second);
    };
    for (const std::string_view option : {kAuth, kAllow}) {
      if (was->second.options.is_on(option) && !target.options.is_on(option) && is_claimed_or_fixed()) return other;
    }
  }
  return {};
}

std::vector<Router::TaskId> Router::review(std::int64_t now_ms) {
  std::erase_if(new_owners_ms_, [now_ms](const auto& named) { return now_ms - named.second >= kNewOwnerWaitMs; });
  drop_given_up(now_ms);
  std::vector<TaskId> ids(unsettled_.begin(), unsettled_.end());
  if (std::exchange(must_review_all_, false)) {
    ids.clear();
    for (const auto& [id, claimant] : tasks_) ids.push_back(id);
  }
  has_news_ = false;
  std::erase_if(ids, [&](TaskId id) {
    Claimant& claimant = tasks_.find(id)->second;
    const Grant before = claimant.verdict;
    store(now_ms, id, claimant, judge(now_ms, id, claimant));
    return claimant.verdict == before;
  });
  return ids;
}

const Router::Grant* Router::verdict(TaskId id) const {
  const auto known = tasks_.find(id);
  return known == tasks_.end() ? nullptr : &known->second.verdict;
}

const Router::Task* Router::admitted_task(TaskId id) const {
  const auto known = tasks_.find(id);
  return known != tasks_.end() && known->second.verdict.is_admitted ? &known->second.task : nullptr;
}

Options Router::options_in_force(const std::string& route, const Target& target, bool is_fixed,
                                 const DemandIndex& demands) const {
  const std::string& backend = target.backend;
  Options options = target.options;
  if (is_fixed) {
    options = Options(target.options.strips_prefix(), demands.oldest_for(route).pairs());
    if (has_answer(target.options)) options.put(target.options.is_on(kRedirect) ? kRespond : kRedirect, {});
  } else if (!options.pairs().empty()) {
    options = options.checked(option_table());
    if (options.is_on(kRedirectTo)) return options;  // No request for this route reaches a task.
  }
  demands.tighten(route, options);
  if (is_fixed) options = options.overridden_by(target.options);
  if (const std::optional<std::string> message = maintenance_of(backend)) options.put(kMaintenance, {*message});
  return options;
}

Routes Router::in_force() const {
  if (std::exchange(in_force_changes_, changes()) != changes()) in_force_ = in_force_without({}, true);
  return in_force_;
}

Routes Router::in_force_without(std::string_view removed, bool protects_same_pages) const {
  DemandIndexes demands = demands_.indexes();
  Routes out;
  std::map<std::string_view, StrippedPaths> stripped;
  for (const std::string& backend : fixed_backends_) stripped.emplace(backend, stripped_paths_of(backend));
  for (const auto& [route, target] : rules_.fixed) {
    Options options = options_in_force(route, target, true, demands[target.backend]);
    if (!decides_stripping(target.options)) options = stripped[target.backend].applied_to(route, options);
    out.emplace_hint(out.end(), route, Target{target.backend, std::move(options)});
  }
  for (const auto& [route, row] : table_.rows()) {
    const Target& target = row.entry.target;
    if (row.entry.is_removed() || route == removed || is_maintenance_key(route) || rules_.fixed.contains(route))
      continue;
    if (!is_allowed(route) || rules_.reserved.contains(target.backend)) continue;
    const std::int64_t unnamed_since_ms = target.sponsor.is_unnamed ? std::max<std::int64_t>(row.entry.since_ms, 1) : 0;
    out.emplace(route, Target{target.backend, options_in_force(route, target, false, demands[target.backend]),
                              target.sponsor, unnamed_since_ms});
  }
  undo_revoked(out, demands);
  if (rules_.applies_options) spare_challenges(out);
  if (std::any_of(out.begin(), out.end(), [](const auto& row) { return row.second.options.is_protected(); })) {
    const Routes stated = out;
    inherit_protection(rules_.fixed, demands, stated, out);
    if (protects_same_pages) protect_same_pages(rules_.fixed, demands, stated, out);
  }
  close_revoked(out);
  for (auto& [route, target] : out) {
    if (target.options.pairs().empty()) continue;
    target.options = target.options.without_off();
    if (rules_.applies_options && has_answer(target.options)) target.options = without_worker_options(target.options);
  }
  return out;
}

std::size_t Router::tasks_of(std::string_view backend) const {
  const auto known = backends_.find(backend);
  return known == backends_.end() ? 0 : known->second.tasks.size();
}

}  // namespace shoal::route
