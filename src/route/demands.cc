#include "route/demands.h"

#include <algorithm>

namespace shoal::route {
namespace {

// A backend keeps at most this many demands without tasks. Only a series of tasks that never get ready can reach it.
constexpr std::ptrdiff_t kIdleDemandsMax = 16;

template <typename List>
auto find_demand(List& list, const Declaration& declaration) {
  return std::find_if(list.begin(), list.end(), [&](const auto& demand) { return demand.declaration == declaration; });
}

}  // namespace

Demands::Demand Demands::make_demand(const Declaration& declaration) {
  Demand out{declaration, claims_of(declaration)};
  // The router admits no task with invalid options, but a newer release may have saved such a demand.
  if (!out.claims.option_fault.empty() && declaration.is_protected()) out.claims.shared.put(kUnreadable, {"true"});
  return out;
}

const Demands::List& Demands::list_of(std::string_view backend) const {
  static const List none;
  const auto found = by_backend_.find(backend);
  return found == by_backend_.end() ? none : found->second;
}

bool Demands::add(std::string_view backend, const Declaration& declaration, std::uint64_t change) {
  if (declaration.options.pairs().empty()) return false;
  List& list = by_backend_[std::string(backend)];
  if (const auto known = find_demand(list, declaration); known != list.end()) {
    if (known->tasks == 0) known->first_change = change;
    return ++known->tasks == 1;
  }
  const auto is_idle = [](const Demand& demand) { return demand.tasks == 0; };
  if (std::count_if(list.begin(), list.end(), is_idle) >= kIdleDemandsMax) {
    list.erase(std::find_if(list.begin(), list.end(), is_idle));
  }
  Demand& added = list.emplace_back(make_demand(declaration));
  added.tasks = 1;
  added.first_change = change;
  return true;
}

void Demands::release(std::string_view backend, const Declaration& declaration) {
  const auto list = by_backend_.find(backend);
  if (list == by_backend_.end()) return;
  const auto known = find_demand(list->second, declaration);
  if (known == list->second.end()) return;
  --known->tasks;
}

void Demands::restore(const Saved& saved) {
  List& list = by_backend_[saved.first];
  if (find_demand(list, saved.second) == list.end()) list.emplace_back(make_demand(saved.second)).is_restored = true;
}

bool Demands::retire(std::string_view backend, bool knows_all_tasks) {
  const auto list = by_backend_.find(backend);
  if (list == by_backend_.end()) return false;
  const std::size_t retired = std::erase_if(list->second, [knows_all_tasks](const Demand& demand) {
    return demand.tasks == 0 && (knows_all_tasks || !demand.is_restored);
  });
  if (list->second.empty()) by_backend_.erase(list);
  return retired > 0;
}

std::uint64_t Demands::first_change(std::string_view backend, const Declaration& declaration) const {
  const List& list = list_of(backend);
  const auto known = find_demand(list, declaration);
  return known == list.end() ? 0 : known->first_change;
}

bool Demands::protects(std::string_view backend) const {
  const List& list = list_of(backend);
  return std::any_of(list.begin(), list.end(), [](const Demand& demand) { return demand.declaration.is_protected(); });
}

DemandIndexes Demands::indexes() const {
  DemandIndexes out;
  for (const auto& [backend, list] : by_backend_) {
    for (const Demand& demand : list) out[backend].add(demand.claims, !demand.declaration.routes.empty());
  }
  return out;
}

std::vector<std::string> Demands::backends() const {
  std::vector<std::string> out;
  out.reserve(by_backend_.size());
  for (const auto& [backend, list] : by_backend_) out.push_back(backend);
  return out;
}

std::vector<Demands::Saved> Demands::saved() const {
  std::vector<Saved> out;
  for (const auto& [backend, list] : by_backend_) {
    for (const Demand& demand : list) out.emplace_back(backend, demand.declaration);
  }
  return out;
}

}  // namespace shoal::route
