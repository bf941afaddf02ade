#include "route/facts.h"

namespace shoal::route {

bool Grant::is_in(const Routes& routes, std::string_view backend) const {
  return std::all_of(granted.begin(), granted.end(), [&](const std::string& route) {
    const auto found = routes.find(route);
    return found != routes.end() && found->second.backend == backend;
  });
}

const Service& Facts::service(std::string_view backend) const {
  static const Service none;
  const auto known = services.find(backend);
  return known == services.end() ? none : known->second;
}

bool Facts::may_get_requests(const Claimant& claimant) const {
  const Task& task = claimant.task;
  return may_serve(task.role) || task.role == Role::kUndecided || demands.applies(task.backend, claimant.signature);
}

bool Facts::needs(const Claimant& claimant, std::string_view route) const {
  if (!claimant.verdict.has(route)) return false;
  if (may_serve(claimant.task.role) || claimant.task.role == Role::kUndecided) return true;
  return may_get_requests(claimant) && has_own_protection(route, claimant.claims);
}

bool Facts::upholds(const Claimant& claimant, std::string_view route) const {
  return claimant.task.role == Role::kRolledBack ? needs(claimant, route) : claimant.verdict.has(route);
}

bool Facts::is_needed(std::string_view route, std::string_view backend) const {
  return find_task(backend, [&](const Claimant& one) { return needs(one, route); }) != nullptr;
}

bool Facts::is_claimed(std::string_view route, std::string_view backend) const {
  return find_task(backend, [&](const Claimant& one) { return upholds(one, route); }) != nullptr;
}

const Options* Facts::valid_claim_of(std::string_view route, std::string_view backend) const {
  const Claimant* const claimant = find_task(
      backend, [&](const Claimant& one) { return !revoked.contains(one.task.permit.token) && needs(one, route); });
  return claimant != nullptr ? &options_for(claimant->claims, route) : demands.valid_claim_of(route, backend);
}

const Task* Facts::task_lacking_lines_of(std::string_view route) const {
  for (const TaskId id : unsettled) {
    const Claimant& claimant = tasks.find(id)->second;
    const std::vector<std::string>& guarded = claimant.verdict.guarded;
    if (std::find(guarded.begin(), guarded.end(), route) != guarded.end()) return &claimant.task;
  }
  return nullptr;
}

bool Facts::is_allowed(std::string_view route) const {
  if (needs_proxy(route) && !rules.applies_options) return false;
  if (host_of(route) == kAnyHost) return !rules.default_backend.empty();
  return rules.domains.empty() || is_under(host_of(route), rules.domains);
}

bool Facts::loses_lines(std::string_view from, std::string_view to) const {
  const auto had = lines.find(from);
  if (had == lines.end()) return false;
  const auto gets = lines.find(to);
  return gets == lines.end()
             ? !had->second.empty()
             : !std::includes(gets->second.begin(), gets->second.end(), had->second.begin(), had->second.end());
}

std::string Facts::route_below(const std::string& route) const {
  for (const std::string& wider : routes_covering(route)) {
    if (wider == route) continue;
    const Entry* const entry = table.find(wider);
    if (rules.fixed.contains(wider) || (entry != nullptr && !entry->is_removed())) return wider;
  }
  return {};
}

const std::string& Facts::backend_of(std::string_view route) const {
  const auto fixed = rules.fixed.find(route);
  return fixed != rules.fixed.end() ? fixed->second.backend : table.find(route)->target.backend;
}

std::optional<std::string> Facts::maintenance_of(std::string_view backend) const {
  const Entry* const entry = table.find(maintenance_key(backend));
  if (entry == nullptr || !entry->target.options.is_on(kMaintenance)) return std::nullopt;
  return entry->target.options.value_of(kMaintenance);
}

}  // namespace shoal::route
