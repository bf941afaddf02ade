// Implements the part of Router that takes back the routes of a version that was given up. For example, v2 of the
// service `app` also claims other.example.com/api. After a rollback, those requests must reach the service `other`
// again. If v2 has taken a route over from a backend without tasks, that backend gets it back. If v2 has changed the
// options of a route that an earlier version has left behind, the route gets its former options back.
//
// The route's entry names the version that has added it (Origin). Entries are saved and copied, so a proxy can decide
// this after a restart, and also if another proxy has added the route.
#include <algorithm>

#include "route/router.h"

namespace shoal::route {

Origin Router::origin_for(const std::string& route, const Task& task, bool is_routed) const {
  const Entry* const before = table_.find(route);
  const std::int64_t revision = std::max<std::int64_t>(static_cast<std::int64_t>(task.revision), 1);
  if (before != nullptr && before->target.backend == task.backend) {
    const bool is_new_version = !task.version.empty() && task.version != before->origin.version;
    if (!is_new_version || task.role != Role::kChosen || is_revoked(*before)) return before->origin;
    return {task.version, revision, before->target, before->since_ms};
  }
  // The first routes of a backend belong to the service, because there is no earlier version to return to.
  if (task.version.empty() || !is_routed) return {};
  const std::int64_t added_in = task.role == Role::kStandIn ? 0 : revision;
  if (before == nullptr || before->is_removed()) return {task.version, added_in};
  return {task.version, added_in, before->target, before->since_ms};
}

void Router::note_stop(std::int64_t now_ms, TaskId id) {
  const Task* const stopped = admitted_task(id);
  if (stopped == nullptr) return;
  std::erase_if(stops_ms_, [now_ms](const auto& stop) { return now_ms - stop.second >= kRestartWaitMs; });
  stops_ms_[stopped->backend] = now_ms;
}

bool Router::awaits_restart(std::int64_t now_ms, const Task& task, std::string_view owner) const {
  const auto stop = stops_ms_.find(owner);
  return !task.version.empty() && stop != stops_ms_.end() && now_ms - stop->second < kRestartWaitMs;
}

bool Router::is_former_owner(std::string_view backend) const {
  const std::set<std::string>& routes = table_.routes_with_origin();
  return std::any_of(routes.begin(), routes.end(),
                     [&](const std::string& route) { return table_.find(route)->origin.former.backend == backend; });
}

bool Router::is_needed(std::string_view route, const Backend& backend) const {
  return std::any_of(backend.tasks.begin(), backend.tasks.end(),
                     [&](TaskId id) { return needs(tasks_.find(id)->second, route); });
}

void Router::settle_addition(std::int64_t now_ms, const std::string& route, const Backend& backend,
                             const Choice& choice) {
  const Entry* const found = table_.find(route);
  if (found == nullptr || found->origin.version.empty()) return;
  const Entry entry = *found;
  const std::string& version = entry.origin.version;
  const auto revision = static_cast<std::int64_t>(choice.revision);
  const auto set_origin = [&](const Origin& origin) {
    table_.put(route, {entry.target, entry.since_ms, entry.next_version(), origin});
    retractions_.erase(route);
  };
  const bool was_chosen = entry.origin.revision != 0;
  if (choice.chosen.contains(version)) {
    Origin chosen = entry.origin;
    chosen.revision = std::max<std::int64_t>(revision, 1);
    if (!was_chosen) set_origin(chosen);
    return;
  }
  // The entry may have arrived before the rule that has chosen its version.
  if (was_chosen && revision <= entry.origin.revision) return;
  bool is_adopted = false;
  for (const TaskId id : backend.tasks) {
    const Claimant& claimant = tasks_.find(id)->second;
    if (claimant.task.role != Role::kChosen || !needs(claimant, route)) continue;
    // settle_options() needs the former options, to see whether this task merely goes back to them.
    if (entry.has_former_options() && claimant.verdict.has_pending_options) return;
    is_adopted = true;
  }
  if (is_adopted) return set_origin({});
  if (is_needed(route, backend)) return;
  if (was_chosen && !choice.rolled_back.contains(version)) {
    // A version that was replaced in good order leaves its routes behind, as every task does. If it is at 0%, the
    // sidecars may yet find that it is rolled back.
    if (choice.set_to_zero != version) set_origin({});
    return;
  }
  if (entry.has_former_options()) {
    Target former = entry.origin.former;
    // A route that was added since may rely on the present protection.
    if (!heir_of(route, entry, entry.origin.revision).empty())
      former.options.tighten(entry.target.options.protection());
    table_.put(route, {former, entry.since_ms, std::max(now_ms, entry.next_version())});
    must_review_all_ = true;
    return;
  }
  std::erase_if(retractions_, [this](const auto& row) { return table_.find(row.first) == nullptr; });
  Retraction& last = retractions_[route];
  // A proxy that still needs the route restores it. Trying again under the same rule would start an endless exchange.
  if (last.is_done && last.since_ms == entry.since_ms && last.revision == choice.revision) return;
  last = {entry.target.backend, entry.since_ms, choice.revision, can_take_back(route, entry)};
  if (!last.is_done) return;
  if (entry.origin.is_takeover()) {
    // With its earlier since_ms, the entry is no competing claim, so the other proxies do not defend theirs.
    const std::int64_t changed = std::max(now_ms, entry.next_version());
    last.is_done = table_.put(route, {entry.origin.former, entry.origin.former_since_ms, changed});
  } else {
    write(now_ms, route, {});
  }
  must_review_all_ = true;  // The version's tasks may still run, and now have to wait for the route again.
}

bool Router::can_take_back(const std::string& route, const Entry& entry) const {
  if (!heir_of(route, entry, entry.since_ms).empty()) return false;
  if (entry.origin.is_takeover()) return true;
  const std::vector<Demands::Saved> kept = demands_.kept();
  const auto is_its = [&](const Demands::Saved& one) {
    return one.backend == entry.target.backend && one.version == entry.origin.version;
  };
  // The share may also have ended by itself, which must not take a protected route away.
  if (std::any_of(kept.begin(), kept.end(), is_its)) return false;
  const std::string wider = route_below(route);
  if (wider.empty() || rules_.fixed.contains(wider)) return true;
  // A wider route that came later has never had these requests. It must neither get them for another service, nor serve
  // them without their protection.
  const Entry& below = *table_.find(wider);
  return below.since_ms < entry.since_ms ||
         (below.target.backend == entry.target.backend && !entry.target.options.is_protected());
}

std::vector<std::string> Router::taken_back(std::string_view backend, std::uint64_t revision) const {
  std::vector<std::string> out;
  for (const auto& [route, retraction] : retractions_) {
    const Entry* const entry = table_.find(route);
    const bool is_gone = retraction.is_done && (entry == nullptr || entry->is_removed());
    if (is_gone && retraction.backend == backend && retraction.revision == revision) out.push_back(route);
  }
  return out;
}

std::vector<Router::Stray> Router::strays(std::string_view backend) const {
  std::vector<Stray> out;
  for (const auto& [route, row] : table_.rows()) {
    const Entry& entry = row.entry;
    if (!backend.empty() && entry.target.backend != backend) continue;
    const auto owner = backends_.find(entry.target.backend);
    if (owner == backends_.end() || is_maintenance_key(route) || rules_.fixed.contains(route)) continue;
    if (is_needed(route, owner->second)) continue;
    const auto retraction = retractions_.find(route);
    const bool is_retracted = retraction != retractions_.end() && retraction->second.since_ms == entry.since_ms;
    Stray stray{route, entry.target.backend, is_retracted, is_retracted && retraction->second.is_done};
    bool is_served = false;
    for (const TaskId id : owner->second.tasks) {
      const Claimant& claimant = tasks_.find(id)->second;
      const bool has_added_it = claimant.task.version == entry.origin.version && !entry.has_former_options();
      stray.is_rolled_back = stray.is_rolled_back || (has_added_it && claimant.task.role == Role::kRolledBack);
      is_served = is_served || (claimant.task.role == Role::kChosen && claimant.task.is_ready);
    }
    if (is_served && (stray.is_rolled_back || knows_tasks_of(entry))) out.push_back(std::move(stray));
  }
  return out;
}

}  // namespace shoal::route
