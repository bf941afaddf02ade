#include "route/conditions.h"

#include <algorithm>
#include <utility>

#include "route/resolve.h"

namespace shoal::route {
namespace {

Ruling accepted(Entry entry, Origin origin = {}) {
  entry.origin = std::move(origin);
  return {Fate::kAccepted, std::move(entry)};
}

/// Voids the entry's claim in favour of the one before. That claim keeps its old since_ms, because the other proxies
/// would take a later time for a competing claim, and restore the void one.
Ruling uncovered(const Entry& entry) { return {Fate::kVoid, {entry.origin.former, entry.origin.former_since_ms}}; }

const Claimant* serving_claimant(const Facts& facts, const std::string& route, const Entry& entry) {
  return facts.find_task(entry.target.backend,
                         [&](const Claimant& one) { return is_serving(one) && one.verdict.has(route); });
}

Ruling ruling_on_reload(const Facts& facts, const Replacements& replaced, const std::string& route,
                        const Entry& entry) {
  const std::string& backend = entry.target.backend;
  const bool is_on_trial = facts.service(backend).on_trial > 0;
  const bool is_protected = entry.target.options.is_protected();
  if (!facts.knowledge.has_peers_routes || facts.may_serve_unknown_tasks(entry)) return {};
  Origin of_version = entry.origin.version.empty() ? Origin() : entry.origin;
  of_version.trial = Trial::kNone;
  if (facts.is_claimed(route, backend)) return is_on_trial ? Ruling() : accepted(entry, of_version);
  const std::string wider = facts.route_below(route);
  // A route below a present one would keep its options for the new worker's requests, such as a prefix that is no
  // longer to be stripped. Both routes lead to the same workers, so it need not wait for the end of the trial.
  if (is_on_trial && (is_protected || !facts.is_claimed(wider, backend))) return {};
  const auto serves = [](const Claimant& one) { return one.task.is_ready && may_serve(one.task.role); };
  if (facts.find_task(backend, serves) == nullptr) return {};
  if (entry.origin.trial == Trial::kAdded) return uncovered(entry);
  // Wait while another protection is about to end, because it hides which routes rely on this route's protection.
  if (is_protected && facts.demands.has_passing_protection(backend)) return {};
  // The route was there before the reload. If its removal would pass its requests to another service, or would open
  // another route, it stays until an operator removes it.
  const bool would_pass = !wider.empty() && facts.backend_of(wider) != backend;
  if (would_pass || facts.task_lacking_lines_of(route) != nullptr || !heir_in_use(facts, replaced, route).empty())
    return accepted(entry, of_version);
  return {Fate::kVoid};
}

Ruling ruling_on_first_version(const Facts& facts, const std::string& route, const Entry& entry, const Choice& choice) {
  if (choice.starting.contains(entry.origin.version)) return {};
  if (choice.has_rule || serving_claimant(facts, route, entry) != nullptr) return accepted(entry);
  return facts.is_needed(route, entry.target.backend) || facts.may_serve_unknown_tasks(entry) ? Ruling()
                                                                                              : uncovered(entry);
}

Ruling ruling_on_version(const Facts& facts, const std::string& route, const Entry& entry, const Choice& choice) {
  const Origin& origin = entry.origin;
  const auto revision = static_cast<std::int64_t>(choice.revision);
  const bool was_chosen = origin.revision != 0;
  if (choice.chosen.contains(origin.version)) {
    if (was_chosen) return {};
    Origin chosen = origin;
    chosen.revision = std::max<std::int64_t>(revision, 1);
    return accepted(entry, chosen);
  }
  // The entry may have arrived before the rule that has chosen its version.
  if (was_chosen && revision <= origin.revision) return {};
  if (facts.find_task(entry.target.backend, &is_serving) == nullptr) return {};
  if (const Claimant* const heir = serving_claimant(facts, route, entry)) {
    // The router needs the former options, to see whether this task merely goes back to them.
    return entry.has_former_options() && heir->verdict.has_pending_options ? Ruling() : accepted(entry);
  }
  if (facts.is_needed(route, entry.target.backend)) return {};
  if (!was_chosen || choice.rolled_back.contains(origin.version)) return uncovered(entry);
  // A version that was replaced in good order leaves its routes behind, as every task does. If it is at 0%, the
  // sidecars may yet find that it is rolled back.
  return choice.set_to_zero == origin.version ? Ruling() : accepted(entry);
}

Ruling ruling_on(const Facts& facts, const Replacements& replaced, const std::string& route, const Entry& entry) {
  if (entry.origin.is_of_reload()) {
    Ruling ruling = ruling_on_reload(facts, replaced, route, entry);
    if (ruling.fate != Fate::kUndecided || entry.origin.version.empty()) return ruling;
  }
  const auto choice = facts.choices.find(entry.target.backend);
  if (choice == facts.choices.end()) return {};
  if (entry.origin.trial == Trial::kFirstVersion) return ruling_on_first_version(facts, route, entry, choice->second);
  return ruling_on_version(facts, route, entry, choice->second);
}

/// Returns true if a worker or another route would lose a protection if `older` took the place of the route's claim.
bool is_guard(const Facts& facts, const std::string& route, const Entry& older, const Replacements& replaced) {
  const Entry& entry = *facts.table.find(route);
  const std::string& backend = entry.target.backend;
  const bool can_reach_worker = facts.services.contains(backend) || facts.fixed_backends.contains(backend);
  if (older.is_removed() && can_reach_worker && facts.demands.guards(backend, route)) return true;
  // If the claim goes, its own backend and the older routes only return to the protection that they had before it. So
  // it stays only for another backend's route that is newer, or is in the settings.
  for (const auto& [heir, target] : heirs_of(facts, replaced, route, older)) {
    const Entry* const claim = facts.table.find(heir);
    const bool is_newer =
        claim != nullptr && !claim->is_removed() && claim->since_ms >= std::max(entry.since_ms, entry.origin.revision);
    if (target.backend != backend && (is_newer || facts.rules.fixed.contains(heir))) return true;
  }
  return false;
}

bool is_first_version(const Facts& facts, const Task& task) {
  const Names& routes = facts.table.conditional_routes(task.backend);
  if (routes.empty()) return !facts.is_routed(task.backend);
  const Origin& earlier = facts.table.find(*routes.begin())->origin;
  return earlier.trial == Trial::kFirstVersion && earlier.version == task.version;
}

}  // namespace

std::map<std::string, Ruling> rulings_for(const Facts& facts, std::string_view backend) {
  std::map<std::string, Ruling> out;
  Replacements replaced;
  for (const std::string& route : facts.table.conditional_routes(backend)) {
    Ruling ruling = ruling_on(facts, replaced, route, *facts.table.find(route));
    if (ruling.fate == Fate::kVoid && is_guard(facts, route, ruling.entry, replaced)) ruling = {Fate::kGuards};
    if (ruling.fate == Fate::kVoid) replaced.emplace(route, ruling.entry);
    if (ruling.fate != Fate::kUndecided) out.emplace(route, std::move(ruling));
  }
  return out;
}

Origin origin_for(const Facts& facts, const std::string& route, const Task& task) {
  static const Entry none;
  const Entry& before = facts.table.find(route) != nullptr ? *facts.table.find(route) : none;
  const std::int64_t revision = std::max<std::int64_t>(static_cast<std::int64_t>(task.revision), 1);
  const std::int64_t before_ms = before.is_removed() ? 0 : before.since_ms;
  Origin out{task.version, 0, before.target, before_ms};
  if (before.target.backend == task.backend) {
    const bool is_new_version = !task.version.empty() && task.version != before.origin.version;
    out.revision = revision;
    if (!is_new_version || !sets_options(task.role) || facts.is_revoked(before) || before.origin.trial == Trial::kAdded)
      out = before.origin;
    if (task.former && out.trial == Trial::kNone) out.trial = Trial::kChanged;
    return out;
  }
  if (task.former) out.trial = Trial::kAdded;
  if (task.version.empty()) return task.former ? out : Origin();
  if (!task.former && is_first_version(facts, task)) {
    out.trial = Trial::kFirstVersion;
  } else if (task.role != Role::kStandIn) {
    out.revision = revision;
  }
  return out;
}

}  // namespace shoal::route
