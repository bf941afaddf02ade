#include "route/questions.h"

#include <algorithm>
#include <map>

#include "route/conditions.h"
#include "route/grants.h"
#include "route/resolve.h"

namespace shoal::route {

Objection objection_to_removal(const Facts& facts, const Routes& in_force, std::string_view route) {
  const auto needed = [route](const std::string& why) { return Objection{about_route(route, why), true}; };
  if (facts.rules.fixed.contains(route)) return needed("is in proxy.routes; remove it there");
  const Entry* const entry = facts.table.find(route);
  if (entry == nullptr || entry->is_removed() || is_maintenance_key(route)) {
    if (in_force.contains(route))
      return needed("serves another route's protection or ACME's challenges, and ends with the route above it");
    return {about_route(route, "does not exist; `shoal routes` lists all")};
  }
  const auto claims = std::count_if(facts.tasks.begin(), facts.tasks.end(),
                                    [&](const auto& one) { return facts.upholds(one.second, route); });
  if (claims > 0) return needed("is claimed by " + std::to_string(claims) + " of the running tasks; stop them first");
  if (const Task* const task = facts.task_lacking_lines_of(route)) {
    return needed("is wanted by the backend `" + task->backend +
                  "`, which lacks its lines; give it those lines, or stop its tasks first");
  }
  if (const std::string heir = heir_in_use(facts, {}, std::string(route)); !heir.empty()) {
    return needed("protects " + heir + "; first give that route its own auth or allow, which may be off");
  }
  if (facts.knows_tasks_of(*entry)) return {};
  return {"the proxy has just started, and may not know all tasks; try again in a minute"};
}

Refusal refusal_of(const Facts& facts, const Proposal& proposal) {
  const std::set<TaskId>& tasks = facts.service(proposal.backend).tasks;
  // The proposal does not say which task has sent it. That matters only if the backend has a single task.
  const TaskId id = tasks.empty() ? TaskId{} : *tasks.begin();
  const Claimant claimant{{proposal.backend, proposal.declaration, true}, claims_of(proposal.declaration), {}};
  for (const std::string& fault :
       {objection_to_task(facts, claimant), claimant.claims.route_fault, unknown_auth_of(facts.rules, claimant)}) {
    if (!fault.empty()) return {fault};
  }
  Refusal wait;
  for (const auto& [route, options] : claimant.claims.routes) {
    const Weighing claim = weigh(facts, id, claimant.task, route, target_for(route, proposal.backend, options));
    if (!claim.refusal.empty()) return {claim.refusal};
    if (claim.outcome == Outcome::kWaits) {
      wait = {about_route(route, "must wait until the proxy knows all tasks; `shoal doctor` says why it does not"),
              true};
    }
  }
  return wait;
}

Progress progress_of(const Facts& facts, const Proposal& proposal) {
  Progress out;
  if (!facts.services.contains(proposal.backend)) return out;
  for (const TaskId id : facts.service(proposal.backend).tasks) {
    const Claimant& claimant = facts.tasks.find(id)->second;
    if (claimant.task.declaration != proposal.declaration || claimant.verdict.waits) continue;
    out.is_granted = true;
    out.is_final = out.is_final || !claimant.task.former;
    out.has_pending_options = out.has_pending_options || claimant.verdict.has_pending_options;
  }
  for (const Demands::Saved& demand : facts.demands.saved()) {
    const bool is_other =
        demand.backend == proposal.backend && demand.declaration.options != proposal.declaration.options;
    out.has_pending_options = out.has_pending_options || is_other;
  }
  for (const std::string& route : facts.table.keys_of(proposal.backend)) {
    if (is_maintenance_key(route) || facts.rules.fixed.contains(route) || facts.is_claimed(route, proposal.backend))
      continue;
    (facts.table.find(route)->origin.is_of_reload() ? out.leaving : out.unclaimed).push_back(route);
  }
  return out;
}

std::vector<Stray> strays_of(const Facts& facts, std::string_view backend) {
  std::map<std::string, Ruling> rulings;
  for (const auto& [owner, routes] : facts.table.conditional()) {
    if (backend.empty() || owner == backend) rulings.merge(rulings_for(facts, owner));
  }
  std::vector<Stray> out;
  for (const auto& [route, row] : facts.table.rows()) {
    const std::string& owner = row.entry.target.backend;
    if ((!backend.empty() && owner != backend) || is_maintenance_key(route) || facts.rules.fixed.contains(route))
      continue;
    if (facts.is_needed(route, owner) || facts.find_task(owner, &is_serving) == nullptr) continue;
    const Fate fate = rulings[route].fate;
    const bool is_rolled_back = fate == Fate::kGuards && !row.entry.origin.is_of_reload();
    if (fate != Fate::kVoid && (is_rolled_back || facts.knows_tasks_of(row.entry)))
      out.push_back({route, owner, is_rolled_back});
  }
  return out;
}

bool is_left_over(const Facts& facts, std::string_view route) {
  const Entry* const entry = facts.table.find(route);
  if (entry == nullptr || facts.rules.fixed.contains(route) || !facts.knows_tasks_of(*entry)) return false;
  return facts.services.contains(entry->target.backend) && !facts.is_claimed(route, entry->target.backend);
}

std::set<std::string> deferred_routes(const Facts& facts) {
  std::set<std::string> out;
  for (const TaskId id : facts.unsettled) {
    const Claimant& claimant = facts.tasks.find(id)->second;
    if (!claimant.task.is_ready || claimant.task.role == Role::kRolledBack) continue;
    out.insert(claimant.verdict.deferred.begin(), claimant.verdict.deferred.end());
  }
  return out;
}

}  // namespace shoal::route
