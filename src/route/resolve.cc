#include "route/resolve.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "route/answers.h"
#include "route/inheritance.h"
#include "route/rows.h"
#include "route/same_pages.h"
#include "route/service_options.h"
#include "route/variant_order.h"

namespace shoal::route {
namespace {

// Updating a route as part of a group was measured to cost four times as much as starting afresh with all routes. So a
// group gives way to all routes once it has a quarter of them, unless it is so small that its cost does not matter.
constexpr std::size_t kCostOfGroups = 4;
constexpr std::size_t kSmallGroupSize = 100;

/// A backend whose chosen tasks are all gone has the options of the version that has taken over, and the protection of
/// both.
DemandIndex demand_index(const Facts& facts, std::string_view backend) {
  const bool is_succeeded = facts.service(backend).is_succeeded();
  DemandIndex out = facts.demands.index(backend, is_succeeded);
  if (!is_succeeded) return out;
  const Claimant& first = *facts.find_task(backend, [](const Claimant& one) { return is_ready_successor(one.task); });
  out.add(first.claims, !first.task.declaration.routes.empty(), false);
  return out;
}

class Resolver {
 public:
  Resolver(const Facts& facts, const Replacements& replaced) : facts_(facts), replaced_(replaced) {}

  Resolution resolve(const Group& group, bool protects_same_pages) && {
    const Rules& rules = facts_.rules;
    if (group) {
      for (const std::string& route : *group) {
        if (const auto fixed = rules.fixed.find(route); fixed != rules.fixed.end()) add_fixed(route, fixed->second);
        if (const Entry* const entry = facts_.table.find(route)) add_claimed(route, *entry);
      }
    } else {
      for (const auto& [route, target] : rules.fixed) add_fixed(route, target);
      for (const auto& [route, row] : facts_.table.rows()) add_claimed(route, row.entry);
    }
    undo_revoked();
    if (rules.applies_options) {
      inherit_service_options(rules.fixed, demands_, routes_);
      spare_challenges(routes_);
    }
    bool shares_copies = false;
    if (has_protected_route(routes_)) {
      const Routes stated = routes_;
      inherit_protection(rules.fixed, demands_, stated, routes_);
      shares_copies = protects_same_pages && protect_same_pages(rules.fixed, demands_, stated, routes_);
    }
    for (auto& [route, target] : routes_) finish(target);
    return {std::move(routes_), shares_copies};
  }

 private:
  [[nodiscard]] const Entry& entry_of(std::string_view route, const Entry& stored) const {
    const auto replacement = replaced_.find(route);
    return replacement != replaced_.end() ? replacement->second : stored;
  }

  [[nodiscard]] Options options_in_force(const std::string& route, const Target& target, bool is_fixed) {
    if (!demands_.contains(target.backend)) demands_.emplace(target.backend, demand_index(facts_, target.backend));
    const DemandIndex& demands = index_of(demands_, target.backend);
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
    if (const auto message = facts_.maintenance_of(target.backend)) options.put(kMaintenance, {*message});
    return options;
  }

  void add_fixed(const std::string& route, const Target& target) {
    const auto [known, is_new] = stripped_.try_emplace(target.backend);
    StrippedPaths& paths = known->second;
    if (is_new) {
      for (const TaskId id : facts_.service(target.backend).tasks) paths.add(facts_.tasks.find(id)->second.claims);
      // The demands speak for the tasks that are restarting, or that this proxy has not heard from since its start.
      facts_.demands.add_stripped_paths(target.backend, paths);
    }
    Options options = options_in_force(route, target, true);
    if (!decides_stripping(target.options)) options = paths.applied_to(route, options);
    routes_.emplace_hint(routes_.end(), route, Target{target.backend, std::move(options)});
  }

  void add_claimed(const std::string& route, const Entry& stored) {
    const Entry& entry = entry_of(route, stored);
    const Target& target = entry.target;
    if (entry.is_removed() || is_maintenance_key(route) || facts_.rules.fixed.contains(route)) return;
    if (!facts_.is_allowed(route) || facts_.rules.reserved.contains(target.backend)) return;
    const std::int64_t unnamed_since_ms = target.sponsor.is_unnamed ? std::max<std::int64_t>(entry.since_ms, 1) : 0;
    routes_.emplace(route,
                    Target{target.backend, options_in_force(route, target, false), target.sponsor, unnamed_since_ms});
  }

  /// Returns true if the requests of a revoked route would, without it, stay with their service and lose no protection.
  [[nodiscard]] bool is_dispensable(const std::string& route, const Entry& entry) const {
    const Target& target = entry.target;
    const auto is_foreign = [&target](const auto* row) { return row->second.backend != target.backend; };
    // A variant that the token does not name is a mere part of the plain route, whatever options it has.
    const auto plain = target.sponsor.is_unnamed ? routes_.find(without_conditions(route)) : routes_.end();
    if (plain != routes_.end()) {
      const Names& allowed = facts_.revoked.find(target.sponsor.token)->second;
      return !is_foreign(&*plain) || (allowed.contains(plain->second.backend) && facts_.knows_tasks_of(entry));
    }
    // A fixed response or a redirect may be there to keep clients from a path.
    if (target.options.is_protected() || has_answer(target.options)) return false;
    for (const std::string& place : routes_covering(route)) {
      const RouteRefs variants = header_variants_of(routes_, place);
      if (std::any_of(variants.begin(), variants.end(), is_foreign)) return false;
      const auto wider = place == route ? routes_.end() : routes_.find(place);
      if (wider != routes_.end()) return !is_foreign(&*wider);
    }
    return false;
  }

  /// Replaces the options of revoked routes, and drops the dispensable ones. Those to be closed keep their sponsor.
  void undo_revoked() {
    if (facts_.revoked.empty()) return;
    std::vector<std::string> dispensable;
    for (auto& [route, target] : routes_) {
      if (!facts_.revoked.contains(target.sponsor.token)) continue;
      const Entry& entry = entry_of(route, *facts_.table.find(route));
      const Options* const claimed = facts_.valid_claim_of(route, target.backend);
      if (claimed == nullptr && is_dispensable(route, entry)) dispensable.push_back(route);
      // The protection stays until a chosen task replaces the entry, and other routes go on inheriting it.
      Target valid = target_for(route, entry.target.backend, claimed != nullptr ? *claimed : Options());
      valid.options.tighten(entry.target.options.protection());
      target.options = options_in_force(route, valid, false);
      if (claimed != nullptr) target.sponsor = {};
    }
    for (const std::string& route : dispensable) routes_.erase(route);
  }

  void finish(Target& target) const {
    Options& options = target.options;
    if (facts_.revoked.contains(std::exchange(target.sponsor, {}).token) && !options.is_on(kMaintenance)) {
      options = options.protection();
      options.put(kRevoked, {"true"});
    }
    if (options.pairs().empty()) return;
    options = options.without_off();
    if (facts_.rules.applies_options && has_answer(options)) options = without_worker_options(options);
  }

  const Facts& facts_;
  const Replacements& replaced_;
  // These two maps have the backends of `routes_`.
  DemandIndexes demands_;
  std::map<std::string_view, StrippedPaths> stripped_;
  Routes routes_;
};

}  // namespace

Group group_of(const Facts& facts, const Names& routes, const Names& backends) {
  const std::size_t size_max =
      std::max(kSmallGroupSize, (facts.table.live() + facts.rules.fixed.size()) / kCostOfGroups);
  Names group = routes;
  std::vector<std::string_view> unvisited(group.begin(), group.end());
  Names seen_hosts;
  Names seen_backends;
  const auto add = [&](const std::string& route) {
    if (group.insert(route).second) unvisited.push_back(route);
  };
  const auto add_backend = [&](const std::string& backend) {
    if (!seen_backends.insert(backend).second) return;
    for (const std::string& route : facts.table.keys_of(backend)) add(route);
    for (const std::string& route : routes_of(facts.fixed_backends, backend)) add(route);
  };
  for (const std::string& backend : backends) add_backend(backend);
  while (!unvisited.empty()) {
    const std::string_view route = unvisited.back();
    unvisited.pop_back();
    if (route.starts_with('*') || group.size() > size_max) return std::nullopt;
    const Entry* const entry = facts.table.find(route);
    if (entry != nullptr) add_backend(entry->target.backend);
    if (entry != nullptr) add_backend(entry->origin.former.backend);  // heirs_of() may give the route back to it.
    if (facts.rules.fixed.contains(route)) add_backend(facts.backend_of(route));
    // Only these routes depend on the wildcards of other backends: see narrowed_route() and spare_challenges().
    const bool looks_at_wildcards = !header_conditions(route).empty() || path_of(route) == kWellKnownPath;
    for (const std::string& host : hosts_covering(host_of(route))) {
      if ((host.starts_with('*') && !looks_at_wildcards) || !seen_hosts.insert(host).second) continue;
      for (const auto* row : rows_of_host(facts.rules.fixed, host)) add(row->first);
      for (const auto* row : rows_of_host(facts.table.rows(), host)) {
        if (!row->second.entry.is_removed()) add(row->first);
      }
    }
  }
  return group;
}

Resolution resolve(const Facts& facts, const Group& group) {
  return Resolver(facts, facts.void_claims).resolve(group, true);
}

Routes heirs_of(const Facts& facts, const Replacements& replaced, const std::string& route, const Entry& instead) {
  const Entry& entry = *facts.table.find(route);
  if (!entry.target.options.is_protected()) return {};
  // A task whose reload has given up a protected route has declared that its other routes do not need that protection.
  const bool protects_same_pages = !entry.origin.is_of_reload();
  Replacements changed = replaced;
  changed.emplace(route, instead);
  const Group group = group_of(facts, {route});
  const Routes before = Resolver(facts, replaced).resolve(group, protects_same_pages).routes;
  Routes heirs = Resolver(facts, changed).resolve(group, protects_same_pages).routes;
  std::erase_if(heirs, [&](const Routes::value_type& row) {
    const auto was = before.find(row.first);
    const auto is_lost = [&](std::string_view option) {
      return was->second.options.is_on(option) && !row.second.options.is_on(option);
    };
    return row.first == route || was == before.end() || !(is_lost(kAuth) || is_lost(kAllow));
  });
  return heirs;
}

std::string heir_in_use(const Facts& facts, const Replacements& replaced, const std::string& route) {
  for (const auto& [heir, target] : heirs_of(facts, replaced, route, {})) {
    if (facts.rules.fixed.contains(heir) || facts.is_claimed(heir, target.backend)) return heir;
  }
  return {};
}

}  // namespace shoal::route
