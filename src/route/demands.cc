#include "route/demands.h"

#include <algorithm>
#include <utility>

namespace shoal::route {
namespace {

// A backend keeps at most this many demands without tasks. Only a series of tasks that never get ready can reach it.
constexpr std::ptrdiff_t kIdleDemandsMax = 16;

template <typename List>
auto find_demand(List& list, const Demands::Saved& like) {
  return std::find_if(list.begin(), list.end(), [&](const auto& demand) {
    return demand.declaration == like.declaration && demand.version == like.version && demand.token == like.token;
  });
}

}  // namespace

Demands::Demand Demands::make_demand(const Saved& saved) {
  Demand out{saved, claims_of(saved.declaration)};
  // The router admits no task with invalid options, but a newer release may have saved such a demand.
  if (!out.claims.option_fault.empty() && saved.declaration.is_protected()) {
    out.claims.shared.put(kUnreadable, {"true"});
  }
  out.signature = protection_signature(out.claims);
  return out;
}

const Demands::List& Demands::list_of(std::string_view backend) const {
  static const List none;
  const auto found = by_backend_.find(backend);
  return found == by_backend_.end() ? none : found->second;
}

bool Demands::add(const Saved& task, std::uint64_t change) {
  const bool is_chosen = task.scope == Scope::kAll;
  if (is_chosen ? task.declaration.options.text().empty() : !task.declaration.is_protected()) return false;
  List& list = by_backend_[task.backend];
  auto known = find_demand(list, task);
  if (known == list.end() && task.token != 0) {
    // A saved demand may lack its token.
    Saved older = task;
    older.token = 0;
    const auto saved = find_demand(list, older);
    if (saved != list.end() && saved->is_restored && saved->is_idle()) {
      saved->token = task.token;
      known = saved;
    }
  }
  if (known == list.end()) {
    const auto is_idle = [](const Demand& demand) { return demand.is_idle(); };
    if (std::count_if(list.begin(), list.end(), is_idle) >= kIdleDemandsMax) {
      list.erase(std::find_if(list.begin(), list.end(), is_idle));
    }
    known = list.insert(list.end(), make_demand(task));
  }
  const bool is_first = known->is_idle();
  if (is_first) known->first_change = change;
  known->is_ending = false;
  ++(is_chosen ? known->tasks : known->stand_ins);
  if (!is_chosen) return is_first;
  known->is_dismissed = false;
  const bool is_renewed = std::exchange(known->since, task.since) != task.since;
  return std::exchange(known->scope, Scope::kAll) != Scope::kAll || is_first || is_renewed;
}

void Demands::release(const Saved& task, bool is_dismissed) {
  const auto list = by_backend_.find(task.backend);
  if (list == by_backend_.end()) return;
  const auto known = find_demand(list->second, task);
  if (known == list->second.end() || (task.scope != Scope::kAll && !task.declaration.is_protected())) return;
  --(task.scope == Scope::kAll ? known->tasks : known->stand_ins);
  known->is_dismissed = known->is_dismissed || is_dismissed;
}

void Demands::restore(const Saved& saved) {
  List& list = by_backend_[saved.backend];
  if (find_demand(list, saved) == list.end()) list.emplace_back(make_demand(saved)).is_restored = true;
}

void Demands::on_heard(std::string_view backend) {
  const auto list = by_backend_.find(backend);
  if (list == by_backend_.end()) return;
  for (Demand& demand : list->second)
    demand.is_restored = demand.is_restored && demand.first_change == 0 && !demand.signature.empty();
}

void Demands::set_revoked(const RevokedTokens& revoked) {
  for (auto& [backend, list] : by_backend_) {
    for (Demand& demand : list) demand.is_revoked = revoked.contains(demand.token);
  }
}

bool Demands::retire(std::string_view backend, bool knows_all_tasks, bool of_versions) {
  const auto list = by_backend_.find(backend);
  if (list == by_backend_.end()) return false;
  const std::size_t retired = std::erase_if(list->second, [=](const Demand& demand) {
    const bool knows_its_tasks = knows_all_tasks || !demand.is_restored || demand.is_revoked;
    return demand.is_idle() && knows_its_tasks && (of_versions || demand.version.empty());
  });
  if (list->second.empty()) by_backend_.erase(list);
  return retired > 0;
}

bool Demands::is_superseded(const Demand& demand, const Choice& choice, const Tasks& tasks) {
  if (demand.scope == Scope::kStandIn || demand.is_dismissed || demand.is_revoked) return true;
  const bool knows_its_tasks = tasks.are_all_known || !demand.is_restored;
  if (!demand.version.empty()) {
    // A chosen version may also change its own options, by restarting its tasks under the same tag.
    return choice.has_dismissed(demand.version, demand.since) ||
           (knows_its_tasks && tasks.ready.contains(demand.version));
  }
  if (!demand.is_restored) return true;
  // A demand without a version may have been saved for a task on standby. Loading it must not open the route, so the
  // demand lasts as long as it would have there, or until the next command.
  const bool is_commanded = choice.revision > tasks.known_since_ms && choice.set_to_zero.empty();
  const bool is_rolled_back = choice.revision > tasks.known_since_ms && choice.rolled_back.contains(choice.set_to_zero);
  return is_commanded || is_rolled_back || (knows_its_tasks && !tasks.protections.contains(demand.signature));
}

bool Demands::follow(std::string_view backend, const Choice& choice, const Tasks& tasks) {
  const auto found = by_backend_.find(backend);
  if (found == by_backend_.end()) return false;
  List& list = found->second;
  Choice::Versions of_chosen_tasks;
  bool has_changed = false;
  const bool has_only_canaries =
      std::includes(choice.canaries.begin(), choice.canaries.end(), tasks.ready.begin(), tasks.ready.end());
  for (Demand& demand : list) {
    demand.is_ending = false;
    const bool is_canary = choice.canaries.contains(demand.version);
    has_changed = std::exchange(demand.is_canary, is_canary) != is_canary || has_changed;
    if (demand.tasks > 0) of_chosen_tasks.insert(demand.signature);
    if (demand.tasks > 0 || tasks.on_trial.contains(demand.version)) continue;
    if (demand.version.empty() && !choice.has_rule) continue;
    if (demand.scope != Scope::kStandIn && choice.chosen.contains(demand.version)) {
      demand.is_dismissed = false;
      has_changed = std::exchange(demand.since, choice.revision) != choice.revision || has_changed;
    }
    const bool is_main = demand.scope == Scope::kAll && choice.chosen.contains(demand.version) && !is_canary;
    if (tasks.ready.empty() || (is_main && has_only_canaries)) continue;
    const bool is_over = is_superseded(demand, choice, tasks);
    if (demand.scope == Scope::kAll && (is_over || tasks.are_all_known || !demand.is_restored)) {
      demand.scope = Scope::kKept;
      has_changed = true;
    }
    demand.is_ending = is_over && demand.stand_ins == 0;
  }
  // No server needs closing for a demand that protects nothing, or nothing more than that of a chosen task.
  const std::size_t dropped = std::erase_if(list, [&](const Demand& demand) {
    return demand.is_idle() && demand.scope != Scope::kAll &&
           (demand.signature.empty() || of_chosen_tasks.contains(demand.signature));
  });
  if (list.empty()) by_backend_.erase(found);
  return has_changed || dropped > 0;
}

bool Demands::has_ending(std::string_view backend) const {
  const List& list = list_of(backend);
  return std::any_of(list.begin(), list.end(), [](const Demand& demand) { return demand.is_ending; });
}

void Demands::end(std::string_view backend) {
  const auto list = by_backend_.find(backend);
  if (list == by_backend_.end()) return;
  std::erase_if(list->second, [](const Demand& demand) { return demand.is_ending; });
  if (list->second.empty()) by_backend_.erase(list);
}

std::optional<std::uint64_t> Demands::applies_from(std::string_view backend, std::string_view signature) const {
  std::optional<std::uint64_t> first;
  for (const Demand& demand : list_of(backend)) {
    if (demand.is_ending || demand.signature != signature) continue;
    first = std::min(first.value_or(demand.first_change), demand.first_change);
  }
  return first;
}

bool Demands::applies(std::string_view backend, std::string_view signature) const {
  const List& list = list_of(backend);
  const auto has_it = [signature](const Demand& demand) { return demand.signature == signature; };
  return !signature.empty() && std::any_of(list.begin(), list.end(), has_it);
}

std::uint64_t Demands::first_change(const Saved& task) const {
  const List& list = list_of(task.backend);
  const auto known = find_demand(list, task);
  return known == list.end() ? 0 : known->first_change;
}

bool Demands::protects(std::string_view backend) const {
  const List& list = list_of(backend);
  return std::any_of(list.begin(), list.end(), [](const Demand& demand) { return demand.declaration.is_protected(); });
}

bool Demands::has_passing_protection(std::string_view backend) const {
  const List& list = list_of(backend);
  return std::any_of(list.begin(), list.end(), [](const Demand& one) {
    return one.is_idle() && !one.signature.empty() && (one.is_ending || one.scope != Scope::kKept);
  });
}

bool Demands::guards(std::string_view backend, std::string_view route) const {
  const List& list = list_of(backend);
  return std::any_of(list.begin(), list.end(),
                     [route](const Demand& one) { return has_own_protection(route, one.claims); });
}

const Options* Demands::valid_claim_of(std::string_view route, std::string_view backend) const {
  const List& list = list_of(backend);
  for (auto demand = list.rbegin(); demand != list.rend(); ++demand) {
    const Options* const options = demand->is_revoked ? nullptr : options_of(demand->claims, route);
    if (options != nullptr) return options;
  }
  return nullptr;
}

DemandIndex Demands::index(std::string_view backend, bool only_protection) const {
  DemandIndex out;
  for (const Demand& demand : list_of(backend)) {
    if (demand.scope == Scope::kAll && !demand.is_revoked && !only_protection) {
      out.add(demand.claims, !demand.declaration.routes.empty(), demand.is_canary);
    } else {
      out.add_protection(demand.claims);
    }
  }
  return out;
}

void Demands::add_stripped_paths(std::string_view backend, StrippedPaths& out) const {
  const List& list = list_of(backend);
  for (auto demand = list.rbegin(); demand != list.rend(); ++demand) {
    if (!demand->is_revoked) out.add(demand->claims);
  }
}

std::vector<std::string> Demands::backends() const {
  std::vector<std::string> out;
  out.reserve(by_backend_.size());
  for (const auto& [backend, list] : by_backend_) out.push_back(backend);
  return out;
}

std::vector<Demands::Saved> Demands::saved() const {
  std::vector<Saved> out;
  for (const auto& [backend, list] : by_backend_) out.insert(out.end(), list.begin(), list.end());
  return out;
}

std::vector<Demands::Saved> Demands::kept() const {
  std::vector<Saved> out;
  for (const auto& [backend, list] : by_backend_) {
    for (const Demand& demand : list) {
      if (demand.scope == Scope::kKept && demand.is_idle() && !demand.is_ending) out.push_back(demand);
    }
  }
  return out;
}

}  // namespace shoal::route
