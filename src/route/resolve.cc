#include "route/resolve.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "route/answers.h"
#include "route/conditions.h"
#include "route/inheritance.h"
#include "route/same_pages.h"
#include "route/service_options.h"
#include "route/variant_order.h"

namespace shoal::route {
namespace {

/// A backend whose chosen tasks are all gone has the options of the version that has taken over, and the protection of
/// both.
DemandIndexes demand_indexes(const Facts& facts) {
  Names succeeded;
  for (const auto& [backend, service] : facts.services) {
    if (service.is_succeeded()) succeeded.insert(backend);
  }
  DemandIndexes out = facts.demands.indexes(succeeded);
  for (const auto& [backend, service] : facts.services) {
    if (!succeeded.contains(backend)) continue;
    const Claimant& first = *facts.find_task(backend, [](const Claimant& one) { return is_ready_successor(one.task); });
    out[backend].add(first.claims, !first.task.declaration.routes.empty(), false);
  }
  return out;
}

class Resolver {
 public:
  Resolver(const Facts& facts, const Replacements& replaced) : facts_(facts), replaced_(replaced) {}

  Routes resolve(bool protects_same_pages) && {
    const Rules& rules = facts_.rules;
    add_fixed_routes();
    add_claimed_routes();
    undo_revoked();
    if (rules.applies_options) {
      inherit_service_options(rules.fixed, demands_, routes_);
      spare_challenges(routes_);
    }
    if (std::any_of(routes_.begin(), routes_.end(),
                    [](const auto& row) { return row.second.options.is_protected(); })) {
      const Routes stated = routes_;
      inherit_protection(rules.fixed, demands_, stated, routes_);
      if (protects_same_pages) protect_same_pages(rules.fixed, demands_, stated, routes_);
    }
    for (auto& [route, target] : routes_) finish(target);
    return std::move(routes_);
  }

 private:
  [[nodiscard]] const Entry& entry_of(std::string_view route, const Entry& stored) const {
    const auto replacement = replaced_.find(route);
    return replacement != replaced_.end() ? replacement->second : stored;
  }

  [[nodiscard]] Options options_in_force(const std::string& route, const Target& target, bool is_fixed) const {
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

  void add_fixed_routes() {
    std::map<std::string_view, StrippedPaths> stripped;
    for (const std::string& backend : facts_.fixed_backends) {
      StrippedPaths& paths = stripped[backend];
      for (const TaskId id : facts_.service(backend).tasks) paths.add(facts_.tasks.find(id)->second.claims);
      // The demands speak for the tasks that are restarting, or that this proxy has not heard from since its start.
      facts_.demands.add_stripped_paths(backend, paths);
    }
    for (const auto& [route, target] : facts_.rules.fixed) {
      Options options = options_in_force(route, target, true);
      if (!decides_stripping(target.options)) options = stripped[target.backend].applied_to(route, options);
      routes_.emplace_hint(routes_.end(), route, Target{target.backend, std::move(options)});
    }
  }

  void add_claimed_routes() {
    for (const auto& [route, row] : facts_.table.rows()) {
      const Entry& entry = entry_of(route, row.entry);
      const Target& target = entry.target;
      if (entry.is_removed() || is_maintenance_key(route) || facts_.rules.fixed.contains(route)) continue;
      if (!facts_.is_allowed(route) || facts_.rules.reserved.contains(target.backend)) continue;
      const std::int64_t unnamed_since_ms = target.sponsor.is_unnamed ? std::max<std::int64_t>(entry.since_ms, 1) : 0;
      routes_.emplace(route,
                      Target{target.backend, options_in_force(route, target, false), target.sponsor, unnamed_since_ms});
    }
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
  const DemandIndexes demands_ = demand_indexes(facts_);
  Routes routes_;
};

}  // namespace

Routes resolve(const Facts& facts) {
  Replacements replaced;
  for (const auto& [backend, routes] : facts.table.conditional()) {
    for (auto& [route, ruling] : rulings_for(facts, backend)) {
      if (ruling.fate == Fate::kVoid) replaced.emplace(route, std::move(ruling.entry));
    }
  }
  return Resolver(facts, replaced).resolve(true);
}

Routes heirs_of(const Facts& facts, const Replacements& replaced, const std::string& route, const Entry& instead) {
  const Entry& entry = *facts.table.find(route);
  if (!entry.target.options.is_protected()) return {};
  // A task whose reload has given up a protected route has declared that its other routes do not need that protection.
  const bool protects_same_pages = !entry.origin.is_of_reload();
  Replacements changed = replaced;
  changed.emplace(route, instead);
  const Routes before = Resolver(facts, replaced).resolve(protects_same_pages);
  Routes heirs = Resolver(facts, changed).resolve(protects_same_pages);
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
