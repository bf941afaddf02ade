#include "route/router.h"

#include <algorithm>

#include "route/conditions.h"
#include "route/grants.h"
#include "route/option_values.h"
#include "route/questions.h"

namespace shoal::route {
namespace {

Demands::Saved demand_of(const Task& task) {
  const Demands::Scope scope = task.role == Role::kChosen ? Demands::Scope::kAll : Demands::Scope::kStandIn;
  return {task.backend, task.declaration, task.version, task.revision, scope, task.permit.token};
}

Sponsor sponsor_for(const std::string& route, const Task& task) {
  const Permit& permit = task.permit;
  return {permit.token, permit.token != 0 && route != without_conditions(route) && !permit.routes.contains(route)};
}

Target sponsored_target(const ClaimedRoute& claimed, const Task& task) {
  Target out = target_for(claimed.route, task.backend, claimed.options);
  out.sponsor = sponsor_for(claimed.route, task);
  return out;
}

/// Returns true if the task's failed reload has just withdrawn the entry's options. A changed option applies only when
/// the last task declares it, so only that task's probation tests it. If the probation fails, the option must go,
/// although the other tasks still declare it.
bool takes_back(const Task& task, std::string_view route, const Entry& entry) {
  if (!task.former || !entry.origin.is_of_reload()) return false;
  const Claims tried = claims_of(*task.former);
  const Options* const options = tried.routes.empty() ? &tried.shared : options_of(tried, route);
  return options != nullptr && options->pairs() == entry.target.options.pairs();
}

/// Returns true if the task may decide what a route in the settings strips.
bool may_decide_stripping(const Facts& facts, const Task& task) {
  return facts.fixed_backends.contains(task.backend) && task.declaration.routes.find('/') != std::string::npos;
}

/// Returns true if a void claim would give the backend a route back.
bool is_former_owner(const RouteTable& table, std::string_view backend) {
  for (const auto& [owner, routes] : table.conditional()) {
    for (const std::string& route : routes) {
      if (table.find(route)->origin.former.backend == backend) return true;
    }
  }
  return false;
}

}  // namespace

// ---- Settings and knowledge

void Router::set_rules(Rules rules) {
  facts_.rules = std::move(rules);
  facts_.fixed_backends.clear();
  for (const auto& [route, target] : facts_.rules.fixed) facts_.fixed_backends[target.backend].insert(route);
  note_change_of_all();
}

void Router::set_lines(BackendLines lines) {
  facts_.lines = std::move(lines);
  must_review_all_ = true;
}

void Router::set_knowledge(const Knowledge& knowledge) {
  if (facts_.knowledge == knowledge) return;
  facts_.knowledge = knowledge;
  has_news_ = must_tidy_ = true;
  for (const std::string& backend : revoked_backends_) note_change(backend);
  for (const std::string& backend : facts_.demands.backends()) {
    if (knowledge.has_heard(backend)) facts_.demands.on_heard(backend);
    retire_demands(backend);
  }
}

void Router::set_revoked(RevokedTokens tokens) {
  if (tokens == facts_.revoked) return;
  facts_.revoked = std::move(tokens);
  facts_.demands.set_revoked(facts_.revoked);
  note_change_of_all();
}

void Router::load(const Demands::Saved& demand) {
  facts_.demands.restore(demand);
  note_change(demand.backend);
}

void Router::note_change(const std::string& backend) {
  in_force_.touch_backend(backend);
  ++other_changes_;
}

void Router::note_change_of_all() {
  retire_all_demands();
  in_force_.touch_all();
  ++other_changes_;
  must_review_all_ = true;
}

void Router::end_waits(std::int64_t now_ms) {
  std::erase_if(facts_.new_owners_ms, [now_ms](const auto& named) { return now_ms - named.second >= kNewOwnerWaitMs; });
  std::erase_if(facts_.stops_ms, [now_ms](const auto& stop) { return now_ms - stop.second >= kRestartWaitMs; });
  must_tidy_ = true;
}

// ---- Tasks and their demands

const Grant& Router::set_task(std::int64_t now_ms, TaskId id, Task task) {
  const auto [known, is_new] = facts_.tasks.try_emplace(id);
  Claimant& claimant = known->second;
  if (!is_new && claimant.task == task) return claimant.verdict;
  end_waits(now_ms);
  if (claimant.task.backend != task.backend) leave_backend(id, claimant);
  disputes_.erase(task.backend);
  has_news_ = has_news_ || claimant.task.role != task.role || claimant.task.is_canary != task.is_canary;
  const bool has_new_trial = task.former && task.former != claimant.task.former;
  // During the task's trial, the peers have sent entries for its backend, which made us wait for unknown tasks. Those
  // entries were about this task, so the wait ends with the trial.
  if (claimant.task.former && !task.former) facts_.new_owners_ms.erase(task.backend);
  claimant.task = std::move(task);
  claimant.claims = claims_of(claimant.task.declaration);
  claimant.signature = claimant.task.declaration.is_protected() ? protection_signature(claimant.claims) : "";
  if (has_new_trial && objection_to_task(facts_, claimant).empty()) put_on_trial(claimant);
  store(now_ms, id, claimant, judge(now_ms, id, claimant));
  return claimant.verdict;
}

void Router::note_stop(std::int64_t now_ms, TaskId id) {
  if (const Task* const stopped = admitted_task(id)) facts_.stops_ms[stopped->backend] = now_ms;
}

void Router::remove_task(TaskId id) {
  const auto known = facts_.tasks.find(id);
  if (known == facts_.tasks.end()) return;
  leave_backend(id, known->second);
  facts_.unsettled.erase(id);
  facts_.tasks.erase(known);
}

std::vector<TaskId> Router::review(std::int64_t now_ms) {
  end_waits(now_ms);
  std::vector<TaskId> ids(facts_.unsettled.begin(), facts_.unsettled.end());
  if (std::exchange(must_review_all_, false)) {
    ids.clear();
    for (const auto& [id, claimant] : facts_.tasks) ids.push_back(id);
  }
  has_news_ = false;
  std::erase_if(ids, [&](TaskId id) {
    Claimant& claimant = facts_.tasks.find(id)->second;
    const Grant before = claimant.verdict;
    store(now_ms, id, claimant, judge(now_ms, id, claimant));
    return claimant.verdict == before;
  });
  return ids;
}

void Router::store(std::int64_t now_ms, TaskId id, Claimant& claimant, Grant verdict) {
  const Task& task = claimant.task;
  const bool was_counted = claimant.counted && claimant.counted->declaration == task.declaration;
  const bool is_changed = claimant.verdict.granted != verdict.granted || claimant.counted != task;
  if (is_changed && verdict.is_admitted && revoked_backends_.contains(task.backend)) note_change(task.backend);
  if (!verdict.is_admitted) {
    leave_backend(id, claimant);
  } else if (claimant.counted != task) {
    facts_.services.try_emplace(task.backend, Service{{}, now_ms}).first->second.tasks.insert(id);
    if (claimant.counted) carry_demand_over(*claimant.counted, task);
    count(task, 1);
    const std::optional<Task> before = std::exchange(claimant.counted, task);
    if (before) count(*before, -1);
    if (!was_counted && (may_decide_stripping(facts_, task) || (before && may_decide_stripping(facts_, *before))))
      note_change(task.backend);
    retire_demands(task.backend);
  }
  if (verdict.is_admitted && task.declaration.is_protected()) {
    verdict.protected_from = was_counted ? claimant.verdict.protected_from : demands().first_change(demand_of(task));
  }
  if (claimant.verdict.deferred != verdict.deferred) ++other_changes_;
  if (verdict.waits || verdict.has_pending_options || !verdict.refusal.empty() || !verdict.deferred.empty()) {
    facts_.unsettled.insert(id);
  } else {
    facts_.unsettled.erase(id);
  }
  claimant.verdict = std::move(verdict);
}

void Router::leave_backend(TaskId id, Claimant& claimant) {
  const std::optional<Task> task = std::exchange(claimant.counted, std::nullopt);
  if (!task) return;
  count(*task, -1);
  if (may_decide_stripping(facts_, *task) || revoked_backends_.contains(task->backend)) note_change(task->backend);
  const auto service = facts_.services.find(task->backend);
  service->second.tasks.erase(id);
  disputes_.erase(task->backend);
  if (service->second.tasks.empty()) {
    facts_.services.erase(service);
    has_news_ = true;
  }
  retire_demands(task->backend);
}

void Router::count(const Task& task, int step) {
  Service& service = facts_.services.find(task.backend)->second;
  const bool was_succeeded = service.is_succeeded();
  const bool is_chosen = task.role == Role::kChosen;
  service.ready_without_rule += is_chosen && task.is_ready && task.version.empty() ? step : 0;
  service.on_trial += task.former ? step : 0;
  service.chosen += is_chosen ? step : 0;
  service.successors += is_ready_successor(task) ? step : 0;
  must_tidy_ = true;
  // Most changes of a task leave the routes as they are, and so are not worth a new map. The next update checks that.
  if (facts_.is_routed(task.backend)) in_force_.touch_backend(task.backend);
  if (was_succeeded || service.is_succeeded()) note_change(task.backend);
  if (!may_serve(task.role)) return;
  if (step < 0) return facts_.demands.release(demand_of(task));
  if (facts_.demands.add(demand_of(task), changes() + 1)) note_change(task.backend);
  if (facts_.knowledge.has_heard(task.backend)) facts_.demands.on_heard(task.backend);
}

void Router::carry_demand_over(const Task& before, const Task& task) {
  if (before.role != Role::kChosen || before.declaration != task.declaration) return;
  // A share ends by itself only when its tasks are gone. So a running task can lose it only through a command.
  const bool is_dismissed = task.role != Role::kChosen && (before.version.empty() || before.revision != task.revision);
  Demands::Saved demand = demand_of(before);
  // The backend has just got a rule. From now on the demand belongs to a version, and follow() decides when it ends.
  if (before.version.empty()) demand.version = task.version;
  if (facts_.demands.add(demand, changes() + 1)) note_change(task.backend);
  facts_.demands.release(demand, is_dismissed);
}

void Router::retire_demands(const std::string& backend) {
  const Service& service = facts_.service(backend);
  // The old worker of a task on trial may take over again.
  const bool is_replaced = service.ready_without_rule > 0 && service.on_trial == 0;
  const bool is_routed = facts_.is_routed(backend) || is_former_owner(table(), backend);
  if ((is_replaced || !is_routed) && facts_.demands.retire(backend, facts_.knowledge.has_all_tasks, !is_routed))
    note_change(backend);
}

void Router::retire_all_demands() {
  for (const std::string& backend : demands().backends()) retire_demands(backend);
}

std::map<std::string, Choice::Versions, std::less<>> Router::versions() const {
  std::map<std::string, Choice::Versions, std::less<>> out;
  for (const Demands::Saved& demand : demands().saved()) out[demand.backend].insert(demand.version);
  for (const auto& [backend, routes] : table().conditional()) {
    for (const std::string& route : routes) out[backend].insert(table().find(route)->origin.version);
  }
  return out;
}

void Router::follow(std::int64_t now_ms, const std::string& backend, const Choice& choice) {
  Demands::Tasks tasks{.are_all_known = facts_.knowledge.has_all_tasks,
                       .known_since_ms = static_cast<std::uint64_t>(facts_.knowledge.started_ms)};
  for (const TaskId id : facts_.service(backend).tasks) {
    const Claimant& claimant = facts_.tasks.find(id)->second;
    tasks.protections.insert(claimant.signature);
    if (is_serving(claimant)) tasks.ready.insert(claimant.task.version);
    if (claimant.task.former && may_serve(claimant.task.role)) tasks.on_trial.insert(claimant.task.version);
  }
  if (facts_.demands.follow(backend, choice, tasks)) note_change(backend);
  facts_.choices[backend] = choice;
  tidy_backend(now_ms, backend);
}

void Router::end_demands(const std::string& backend) {
  facts_.demands.end(backend);
  note_change(backend);
}

// ---- Entering claims

Grant Router::judge(std::int64_t now_ms, TaskId id, const Claimant& claimant) {
  if (std::string objection = objection_to_task(facts_, claimant); !objection.empty()) {
    return {{}, std::move(objection), false, false};
  }
  const Task& task = claimant.task;
  Grant out{{}, claimant.claims.route_fault};
  std::vector<ClaimedRoute> routes = claimant.claims.routes;
  const bool is_routed = facts_.is_routed(task.backend);
  // If another route leads to the default backend, its tasks have their requests, and need not hear of a refusal.
  const bool wants_default_route = !is_routed || gives_default_route(facts_) || facts_.rules.fixed.contains(kAnyHost);
  if (task.declaration.routes.empty() && task.backend == facts_.rules.default_backend && wants_default_route) {
    routes.push_back({std::string(kAnyHost), claimant.claims.shared});
  }
  const auto target_of = [&task](const ClaimedRoute& one) { return sponsored_target(one, task); };
  bool is_barred = false;
  for (const ClaimedRoute& claimed : routes) {
    const Weighing claim = weigh(facts_, id, task, claimed.route, target_of(claimed));
    is_barred = is_barred || claim.bars_task;
    if (claim.outcome != Outcome::kGuarded) continue;
    if (out.guarded.empty()) out.refusal = claim.refusal;
    out.guarded.push_back(claimed.route);
  }
  for (const ClaimedRoute& claimed : routes) {
    const Weighing claim = weigh(facts_, id, task, claimed.route, target_of(claimed));
    // `guarded` lists the routes that were refused because the task's backend lacks the haproxy.cfg lines that protect
    // them, such as a password check. If there are any, grant no other new route either. It would lead to the same
    // service without that protection.
    if (!out.guarded.empty() && claim.outcome != Outcome::kHeld && !claim.bars_task) continue;
    // Normally only a ready task gets a new route. But a task becomes ready only after it is admitted, and it is
    // admitted only with its protected routes, so those are granted at once.
    const bool is_essential = has_own_protection(claimed, claimant.claims);
    const bool is_deferred = claim.outcome == Outcome::kFree && defers(facts_, claimant, is_essential, is_routed);
    if (is_deferred && task.role != Role::kUndecided) {
      out.deferred.push_back(claimed.route);
      continue;
    }
    const bool takes_it =
        claim.outcome == Outcome::kFree && (task.is_ready || is_essential) && !is_barred && !is_deferred;
    if (takes_it) write(now_ms, claimed.route, target_of(claimed), origin_for(facts_, claimed.route, task));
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
    if (has_own_protection(claimed, claimant.claims) && !out.has(claimed.route) && !is_deferred) {
      out.is_admitted = false;
    }
  }
  if (out.refusal.empty()) {
    out.refusal = unknown_auth_of(facts_.rules, claimant);
    out.is_closed = !out.refusal.empty();
    if (out.is_closed) out.refusal += "; the route answers 503 until you correct or define the name";
  }
  return out;
}

bool Router::are_options_wanted(const ClaimedRoute& claimed, const Entry& entry, const Task& asker) {
  const std::string_view pairs = entry.target.options.pairs();
  // A task that we have not discovered yet may have declared the entry's NAME=VALUE options, so keep them. An entry
  // without such options gets no such protection, so that a task which adds the first options does not have to wait.
  // A reload, or a command that is newer than the entry, need not wait for that. An entry that is newer than our rule
  // may come from a proxy that has a newer rule.
  const bool is_commanded = asker.revision > static_cast<std::uint64_t>(entry.version) || asker.former;
  const bool may_be_wanted = !pairs.empty() || !asker.version.empty();
  if (may_be_wanted && !is_commanded && may_harm_unknown_tasks(facts_, entry, claimed.options)) return true;
  const auto declares_them = [&](TaskId id) {
    const Claimant& other = facts_.tasks.find(id)->second;
    const bool yields = other.task.role > asker.role || (other.task.is_canary && !asker.is_canary);
    return !yields && other.verdict.has(claimed.route) && options_for(other.claims, claimed.route).pairs() == pairs;
  };
  std::optional<TaskId>& witness = disputes_[asker.backend][claimed.route].witness;
  if (witness && declares_them(*witness)) return true;
  const std::set<TaskId>& tasks = facts_.service(asker.backend).tasks;
  const auto found = std::find_if(tasks.begin(), tasks.end(), declares_them);
  if (found != tasks.end()) witness = *found;
  return found != tasks.end();
}

bool Router::settle_options(std::int64_t now_ms, const ClaimedRoute& claimed, const Claimant& claimant) {
  const auto& [route, wanted] = claimed;
  const Task& task = claimant.task;
  const Entry* const entry = table().find(route);
  if (entry == nullptr || rules().fixed.contains(route)) return true;
  const Target target = sponsored_target(claimed, task);
  // A task holds a route against an option on which all tasks must agree only in a reload, and if it is the only task.
  if (target.options.conflict_with(entry->target.options) == nullptr) {
    if (entry->target.options.pairs() == wanted.pairs()) {
      vouch_for(route, *entry, task, !claimant.verdict.has(route));
      return true;
    }
    if (!sets_options(task.role)) return true;
    if (task.is_canary && (entry->origin.version != task.version || entry->has_former_options())) return false;
    if (!task.is_ready || !facts_.knowledge.has_peers_routes) return false;
    const bool is_overruled = facts_.is_revoked(*entry) || takes_back(task, route, *entry);
    if (!is_overruled && are_options_wanted(claimed, *entry, task)) return false;
    // Proxies that see different tasks could overwrite each other's options forever. To break the tie, a proxy that has
    // already rewritten the options once gives way to options that sort after its own.
    const bool has_rewritten = std::exchange(disputes_[task.backend][route].has_rewritten, true);
    if (has_rewritten && entry->target.options.pairs() > wanted.pairs()) return false;
  }
  const bool is_undone = entry->has_former_options() && entry->origin.former.options == wanted;
  amend(route, {target, entry->since_ms, 0, is_undone ? Origin() : origin_for(facts_, route, task)}, now_ms);
  has_news_ = true;
  return true;
}

void Router::vouch_for(const std::string& route, const Entry& entry, const Task& task, bool is_new_claim) {
  const Sponsor sponsor = sponsor_for(route, task);
  const Sponsor& present = entry.target.sponsor;
  if (sponsor == present || (sponsor.token == 0 && !facts_.is_revoked(entry))) return;
  // The token of the newest task becomes the route's sponsor, so a new token has replaced the old one before that is
  // revoked. A task does this only at its first claim. Otherwise two proxies that see different tasks would overwrite
  // each other's entries for ever.
  const bool succeeds = is_new_claim && !present.outranks(sponsor);
  if (!succeeds && present.token != 0 && !facts_.is_revoked(entry)) return;
  Entry vouched = entry;
  vouched.target.sponsor = sponsor;
  amend(route, vouched);
}

void Router::put_on_trial(const Claimant& claimant) {
  const Claims former = claims_of(claimant.task.former.value_or(Declaration()));
  if (former.routes.empty()) return;
  const auto mark = [&](const Claims& with, const Claims& without, Trial trial) {
    for (const auto& [route, options] : with.routes) {
      const Entry* const found = options_of(without, route) == nullptr ? table().find(route) : nullptr;
      if (found == nullptr || found->target.backend != claimant.task.backend || rules().fixed.contains(route)) continue;
      Entry entry = *found;
      entry.origin.trial = trial;
      if (trial == Trial::kAdded) entry.origin = {{}, 0, entry.target, entry.since_ms, trial};
      const bool is_shared = trial == Trial::kAdded && facts_.is_claimed(route, entry.target.backend);
      if (found->origin.trial == Trial::kNone && !is_shared) amend(route, entry);
    }
  };
  mark(former, claimant.claims, Trial::kChanged);
  mark(claimant.claims, former, Trial::kAdded);
}

void Router::merge(std::int64_t now_ms, std::string_view route, const Entry& theirs) {
  const Entry* const ours = table().find(route);
  if (ours != nullptr && !theirs.is_newer_than(*ours)) return;
  const bool is_owned = ours != nullptr && !ours->is_removed();
  // Reassert our earlier entry if its backend still claims the route, and has had tasks since before the peer's entry
  // was made. Do so even if the peer's entry is a removal or names the same backend. Accepting such an entry would
  // advance since_ms, and a competing backend could then appear to have been first.
  if (is_owned && ours->since_ms < theirs.since_ms && !theirs.target.sponsor.outranks(ours->target.sponsor)) {
    const std::string& owner = ours->target.backend;
    // A task on standby does not defend a route that the peer may have taken back from its version.
    const bool is_taken_back = theirs.is_removed() && !ours->origin.version.empty() && !ours->has_former_options();
    if (facts_.service(owner).has_tasks_since_ms < theirs.since_ms &&
        (is_taken_back ? facts_.is_needed(route, owner) : facts_.is_claimed(route, owner)))
      return amend(route, *ours, theirs.next_version());
  }
  const bool changes_owner = is_owned && ours->target != theirs.target;
  if (!put(route, theirs)) return;
  if (!theirs.is_removed()) facts_.new_owners_ms[theirs.target.backend] = now_ms;
  must_review_all_ = must_review_all_ || changes_owner;
  has_news_ = true;
}

std::string Router::remove_route(std::int64_t now_ms, std::string_view route) {
  std::string reason = objection_to_removal(facts_, in_force(), route).reason;
  if (!reason.empty()) return reason;
  write(now_ms, route, {});
  must_review_all_ = true;  // A rolled-back task that claims the route must be judged again.
  retire_all_demands();
  return {};
}

std::string Router::set_maintenance(std::int64_t now_ms, std::string_view backend, std::string_view message) {
  if (!facts_.rules.applies_options) return "the maintenance page needs `shoal proxy`, and a HAProxy with Lua";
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
  if (facts_.maintenance_of(backend) != text) write(now_ms, maintenance_key(backend), target);
  return facts_.maintenance_of(backend) == text ? ""
                                                : "the route table is full; remove routes with `shoal routes --remove`";
}

std::string Router::end_maintenance(std::int64_t now_ms, std::string_view backend) {
  if (facts_.maintenance_of(backend)) write(now_ms, maintenance_key(backend), {});
  return {};
}

void Router::write(std::int64_t now_ms, std::string_view route, const Target& target, const Origin& origin) {
  const Entry* const before = table().find(route);
  const std::int64_t version = std::max(now_ms, before == nullptr ? 0 : before->next_version());
  put(route, {target, version, version, origin});
  // A named variant can displace or hide the variants of other tasks.
  must_review_all_ = must_review_all_ || (target.sponsor.token != 0 && route != without_conditions(route));
  has_news_ = true;
}

void Router::amend(std::string_view route, Entry entry, std::int64_t now_ms) {
  entry.version = std::max(now_ms, table().find(route)->next_version());
  put(route, entry);
}

bool Router::put(std::string_view route, const Entry& entry) {
  const std::string key(route);  // `route` may point into the row that is replaced.
  if (const Entry* const before = table().find(key)) in_force_.touch_backend(before->target.backend);
  if (!facts_.table.put(key, entry)) return false;
  in_force_.touch_route(key);
  facts_.void_claims.erase(key);
  return true;
}

// ---- Tidying the table

void Router::tidy(std::int64_t now_ms) {
  const Knowledge& knowledge = facts_.knowledge;
  if (!suspects_.empty() && knowledge.has_all_tasks && knowledge.has_peers_routes) assign_to_suspects();
  const bool has_changes = std::exchange(tidied_changes_, changes()) != changes();
  if (!std::exchange(must_tidy_, false) && !has_changes) return;
  Names backends;
  for (const auto& [backend, routes] : table().conditional()) backends.insert(backend);
  for (const auto& [backend, choice] : facts_.choices) backends.insert(backend);
  for (const std::string& backend : backends) tidy_backend(now_ms, backend);
  if (has_changes && !facts_.revoked.empty()) tidy_revoked(now_ms);
}

void Router::tidy_backend(std::int64_t now_ms, const std::string& backend) {
  Names restored;
  for (const auto& [route, ruling] : rulings_for(facts_, backend)) {
    if (ruling.fate == Fate::kAccepted) amend(route, ruling.entry);
    if (ruling.fate != Fate::kVoid) continue;
    const auto choice = facts_.choices.find(backend);
    const bool is_of_rule = choice != facts_.choices.end() && !table().find(route)->origin.is_of_reload();
    if (!drop_claim(now_ms, route, ruling.entry, is_of_rule ? choice->second.revision : 0)) restored.insert(route);
  }
  for (const std::string& route : table().conditional_routes(backend)) {
    Replacements& hidden = facts_.void_claims;
    if (restored.contains(route) ? hidden.try_emplace(route).second : hidden.erase(route) > 0) note_change(backend);
  }
  if (table().conditional_routes(backend).empty()) facts_.choices.erase(backend);
}

bool Router::drop_claim(std::int64_t now_ms, const std::string& route, const Entry& older, std::uint64_t revision) {
  // A peer that does not know yet why the claim is void restores it after our removal. We remove each claim only once,
  // because the two proxies would otherwise overwrite each other's entries without end.
  Entry claim = *table().find(route);
  claim.version = 0;
  if (dropped_.size() > table().rows().size())
    std::erase_if(dropped_, [this](const auto& row) { return table().find(row.first) == nullptr; });
  if (older.is_removed() && dropped_[route].entry == claim) return false;
  dropped_[route] = {claim, revision};
  older.is_removed() ? write(now_ms, route, {}) : amend(route, older, now_ms);
  must_review_all_ = true;  // The tasks that have made the claim may still run, and now have to wait for the route.
  retire_demands(claim.target.backend);
  return true;
}

void Router::tidy_revoked(std::int64_t now_ms) {
  revoked_backends_.clear();
  std::vector<std::string> revoked;
  for (const auto& [route, row] : table().rows()) {
    if (!facts_.is_revoked(row.entry)) continue;
    revoked_backends_.insert(row.entry.target.backend);
    if (facts_.knows_tasks_of(row.entry) && !rules().fixed.contains(route) && facts_.is_allowed(route))
      revoked.push_back(route);
  }
  if (revoked.empty() || !facts_.knowledge.has_peers_routes) return;
  const Routes& routes = in_force();
  for (const std::string& route : revoked) {
    if (!routes.contains(route)) drop_claim(now_ms, route, {});
  }
}

void Router::assign_to_suspects() {
  std::vector<std::pair<std::string, Entry>> assigned;
  for (const auto& [route, row] : table().rows()) {
    const Target& target = row.entry.target;
    if (target.sponsor.token != 0 || row.entry.is_removed() || is_maintenance_key(route)) continue;
    for (const auto& [token, permit] : suspects_) {
      const bool is_named = permit.routes.contains(route);
      if (!permit.backends.contains(target.backend) || !(is_named || permit.routes.contains(without_conditions(route))))
        continue;
      if (facts_.valid_claim_of(route, target.backend) != nullptr) break;
      assigned.emplace_back(route, row.entry).second.target.sponsor = {token, !is_named};
      break;
    }
  }
  for (const auto& [route, entry] : assigned) amend(route, entry);
  suspects_.clear();
}

// ---- Reading

const Grant* Router::verdict(TaskId id) const {
  const auto known = facts_.tasks.find(id);
  return known == facts_.tasks.end() ? nullptr : &known->second.verdict;
}

const Task* Router::task(TaskId id) const {
  const auto known = facts_.tasks.find(id);
  return known == facts_.tasks.end() ? nullptr : &known->second.task;
}

const Task* Router::admitted_task(TaskId id) const {
  const auto known = facts_.tasks.find(id);
  return known != facts_.tasks.end() && known->second.verdict.is_admitted ? &known->second.task : nullptr;
}

std::optional<std::uint64_t> Router::protected_from(TaskId id) const {
  const Claimant& claimant = facts_.tasks.find(id)->second;
  return claimant.signature.empty() ? 0 : demands().applies_from(claimant.task.backend, claimant.signature);
}

const InForce& Router::current() const {
  if (std::exchange(in_force_changes_, changes()) != changes()) in_force_.update(facts_);
  return in_force_;
}

std::vector<std::string> Router::taken_back(std::string_view backend, std::uint64_t revision) const {
  std::vector<std::string> out;
  for (const auto& [route, dropped] : dropped_) {
    const Entry* const entry = table().find(route);
    const bool is_gone = entry == nullptr || entry->is_removed();
    if (is_gone && revision != 0 && dropped.revision == revision && dropped.entry.target.backend == backend)
      out.push_back(route);
  }
  return out;
}

}  // namespace shoal::route
