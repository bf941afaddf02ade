// Implements the part of Router that follows the operator's choice between the versions of a service (choice.h).
#include <algorithm>

#include "route/router.h"

namespace shoal::route {

Demands::Saved Router::demand_of(const Task& task) {
  const bool is_chosen = task.role == Role::kChosen;
  return {task.backend,
          task.declaration,
          task.version,
          task.revision,
          is_chosen ? Demands::Scope::kAll : Demands::Scope::kStandIn,
          task.permit.token};
}

void Router::carry_demand_over(const Task& before, const Task& task) {
  if (before.role != Role::kChosen || before.declaration != task.declaration) return;
  // A share ends by itself only when its tasks are gone. So a running task can lose it only through a command.
  const bool is_dismissed = task.role != Role::kChosen && (before.version.empty() || before.revision != task.revision);
  Demands::Saved demand = demand_of(before);
  // The backend has just got a rule. From now on the demand belongs to a version, and follow() decides when it ends.
  if (before.version.empty()) demand.version = task.version;
  if (demands_.add(demand, changes() + 1)) ++rule_changes_;
  demands_.release(demand, is_dismissed);
}

bool Router::may_get_requests(const Claimant& claimant) const {
  const Task& task = claimant.task;
  return may_serve(task.role) || task.role == Role::kUndecided || demands_.applies(task.backend, claimant.signature);
}

bool Router::defers(const Claimant& claimant, bool is_essential, bool is_routed) const {
  const Role role = claimant.task.role;
  if (role == Role::kUndecided) return true;
  // A backend without any route does not exist in HAProxy, so its tasks could not even stand by.
  if (role == Role::kChosen || role == Role::kSuccessor || !is_routed) return false;
  return !is_essential || !may_get_requests(claimant);
}

bool Router::needs(const Claimant& claimant, std::string_view route) const {
  const std::vector<std::string>& granted = claimant.verdict.granted;
  if (std::find(granted.begin(), granted.end(), route) == granted.end()) return false;
  if (may_serve(claimant.task.role) || claimant.task.role == Role::kUndecided) return true;
  const auto protects = [&](const ClaimedRoute& one) {
    return one.route == route && has_own_protection(one, claimant.claims);
  };
  return may_get_requests(claimant) &&
         std::any_of(claimant.claims.routes.begin(), claimant.claims.routes.end(), protects);
}

std::set<std::string> Router::deferred_routes() const {
  std::set<std::string> out;
  for (const TaskId id : unsettled_) {
    const Claimant& claimant = tasks_.find(id)->second;
    if (!claimant.task.is_ready || claimant.task.role == Role::kRolledBack) continue;
    out.insert(claimant.verdict.deferred.begin(), claimant.verdict.deferred.end());
  }
  return out;
}

const Router::Task* Router::task(TaskId id) const {
  const auto known = tasks_.find(id);
  return known == tasks_.end() ? nullptr : &known->second.task;
}

std::optional<std::uint64_t> Router::protected_from(TaskId id) const {
  const Claimant& claimant = tasks_.find(id)->second;
  return claimant.signature.empty() ? 0 : demands_.applies_from(claimant.task.backend, claimant.signature);
}

std::map<std::string, Choice::Versions, std::less<>> Router::versions() const {
  std::map<std::string, Choice::Versions, std::less<>> out;
  for (const Demands::Saved& demand : demands_.saved()) out[demand.backend].insert(demand.version);
  for (const std::string& route : table_.routes_with_origin()) {
    const Entry& entry = *table_.find(route);
    out[entry.target.backend].insert(entry.origin.version);
  }
  return out;
}

void Router::follow(std::int64_t now_ms, const std::string& backend, const Choice& choice) {
  Demands::Tasks tasks{.are_all_known = knowledge_.has_all_tasks,
                       .known_since_ms = static_cast<std::uint64_t>(knowledge_.started_ms)};
  const auto known = backends_.find(backend);
  if (known != backends_.end()) {
    for (const TaskId id : known->second.tasks) {
      const Claimant& claimant = tasks_.find(id)->second;
      tasks.protections.insert(claimant.signature);
      if (claimant.task.role == Role::kChosen && claimant.task.is_ready) tasks.ready.insert(claimant.task.version);
    }
  }
  if (demands_.follow(backend, choice, tasks)) ++rule_changes_;
  if (tasks.ready.empty() || demands_.has_ending(backend)) return;
  std::vector<std::string> added;
  for (const std::string& route : table_.routes_with_origin()) {
    if (table_.find(route)->target.backend == backend) added.push_back(route);
  }
  // A route may have to wait for a wider one, so repeat until nothing changes.
  for (std::uint64_t seen = 0; std::exchange(seen, table_.changes()) != table_.changes();) {
    for (const std::string& route : added) settle_addition(now_ms, route, known->second, choice);
  }
}

void Router::end_demands(std::string_view backend) {
  demands_.end(backend);
  ++rule_changes_;
}

std::string Router::route_below(const std::string& route) const {
  for (const std::string& wider : routes_covering(route)) {
    if (wider == route) continue;
    const Entry* const entry = table_.find(wider);
    if (rules_.fixed.contains(wider) || (entry != nullptr && !entry->is_removed())) return wider;
  }
  return {};
}

}  // namespace shoal::route
