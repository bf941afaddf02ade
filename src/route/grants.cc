#include "route/grants.h"

#include <set>
#include <vector>

#include "route/protection.h"
#include "route/rows.h"
#include "route/variant_order.h"

namespace shoal::route {
namespace {

// A refusal lists the names in proxy.auth up to about this length, so that it fits into the response to a task.
constexpr std::size_t kNamesShownSize = 100;

/// Returns the name of the backend whose custom lines the route would lose by moving to `backend`, or an empty string
/// if the move is safe.
std::string guard_of(const Facts& facts, const std::string& route, const std::string& backend) {
  if (facts.lines.empty()) return {};
  const Entry* const entry = facts.table.find(route);
  if (entry != nullptr && entry->target.backend == backend) return {};
  if (entry != nullptr && facts.loses_lines(entry->target.backend, backend)) return entry->target.backend;
  const std::string namesake = route == kAnyHost ? facts.rules.default_backend : backend_name_of(route);
  return facts.loses_lines(namesake, backend) ? namesake : "";
}

/// Returns true if another task of the backend claims the route, and differs from `wanted` in strip_prefix.
bool strips_differently(const Facts& facts, TaskId id, const std::string& route, const Target& wanted) {
  if (path_of(route).size() <= 1) return false;
  // The admitted tasks agree with each other, so the first one that claims the route speaks for all.
  for (const TaskId other : facts.service(wanted.backend).tasks) {
    const Options* const options = other == id ? nullptr : options_of(facts.tasks.find(other)->second.claims, route);
    if (options != nullptr) return options->conflict_with(wanted.options) != nullptr;
  }
  return false;
}

/// Returns another backend's variant that would get all requests of an unnamed variant, or an empty string.
std::string variant_hiding(const Facts& facts, const std::string& route, const std::string& backend) {
  const Entry* const own = facts.table.find(route);
  const bool is_held = own != nullptr && own->target.backend == backend;
  if (is_held && !own->target.sponsor.is_unnamed && own->target.sponsor.token != 0) return {};
  for (const auto& [other, target] : facts.rules.fixed) {
    if (target.backend != backend && narrows_variant(route, other)) return other;
  }
  for (const char* const mark : {"[", "/["}) {
    for (const auto& [other, row] :
         rows_starting_with(facts.table.rows(), std::string(without_conditions(route)) + mark)) {
      const Entry& entry = row.entry;
      const bool is_elder = !is_held || !entry.target.sponsor.is_unnamed || entry.since_ms < own->since_ms;
      if (entry.is_removed() || entry.target.backend == backend || !is_elder) continue;
      if (narrows_variant(route, other)) return other;
    }
  }
  return {};
}

/// Returns the targets of the routes with conditions on headers that differ from `route` in nothing else.
std::vector<const Target*> header_routes_beside(const Facts& facts, const std::string& route) {
  std::vector<const Target*> out;
  const std::string_view plain = without_headers(route);
  if (plain.size() == route.size()) return out;
  for (const auto& [other, row] : rows_starting_with(facts.table.rows(), std::string(plain) + "[")) {
    if (!row.entry.is_removed() && without_headers(other) == plain) out.push_back(&row.entry.target);
  }
  return out;
}

bool has_half_of_header_routes(const Facts& facts, const std::string& route, const Target& wanted) {
  std::size_t count = 0;
  for (const Target* const other : header_routes_beside(facts, route)) {
    const bool is_of_service = other->sponsor.token == wanted.sponsor.token || other->backend == wanted.backend;
    count += is_of_service && other->sponsor.is_unnamed ? 1 : 0;
  }
  return count >= kHeaderRoutesMax / 2;
}

}  // namespace

bool gives_default_route(const Facts& facts) {
  const Entry* const entry = facts.table.find(kAnyHost);
  return facts.rules.domains.empty() || facts.rules.is_default_backend_named ||
         (entry != nullptr && entry->target.backend == facts.rules.default_backend);
}

bool may_harm_unknown_tasks(const Facts& facts, const Entry& entry, const Options& wanted) {
  return is_looser(wanted, entry.target.options) ? facts.may_have_unknown_tasks(entry)
                                                 : facts.may_serve_unknown_tasks(entry);
}

Weighing weigh(const Facts& facts, TaskId id, const Task& task, const std::string& route, const Target& wanted) {
  const auto refused = [&route](const std::string& why) {
    return Weighing{Outcome::kRefused, about_route(route, why)};
  };
  const auto barred = [&route](std::string_view option) {
    const std::string why =
        "has another task." + std::string(option) + " in its backend's other tasks; stop those first";
    return Weighing{Outcome::kRefused, about_route(route, why), true};
  };
  if (const auto fixed = facts.rules.fixed.find(route); fixed != facts.rules.fixed.end()) {
    if (fixed->second.backend != wanted.backend) {
      return refused("leads to the backend `" + fixed->second.backend + "` by proxy.routes; change one of the two");
    }
    const bool disagrees = !decides_stripping(fixed->second.options) && strips_differently(facts, id, route, wanted);
    return disagrees ? barred(kStripPrefix) : Weighing{Outcome::kHeld};
  }
  if (task.declaration.routes.empty() && !gives_default_route(facts)) {
    if (!facts.knowledge.has_peers_routes) return {Outcome::kWaits};
    return {Outcome::kRefused,
            "the task has no route, and a proxy with proxy.domains gives it none; set --route to its host, or to '*' "
            "for all unknown hosts"};
  }
  if (route == kAnyHost && !facts.is_allowed(route)) return refused("needs `shoal proxy`");
  if (!facts.rules.applies_options && (needs_proxy(route) || wanted.options.is_on(kRedirectTo))) {
    return refused("needs `shoal proxy`, and a HAProxy with Lua");
  }
  if (!facts.is_allowed(route)) return refused("is not under proxy.domains; add its domain there, or change the route");
  const Entry* const entry = facts.table.find(route);
  const bool is_owned = entry != nullptr && !entry->is_removed();
  const bool is_own = is_owned && entry->target.backend == wanted.backend;
  if (const std::string other = wanted.sponsor.is_unnamed ? variant_hiding(facts, route, wanted.backend) : "";
      !other.empty()) {
    return refused("needs a token that names it, because it narrows " + about_route(other, "of another backend"));
  }
  const OptionSpec* const conflict = is_own ? wanted.options.conflict_with(entry->target.options) : nullptr;
  if (is_own && conflict == nullptr) return {Outcome::kHeld};
  if (const std::string guard = guard_of(facts, route, wanted.backend); !guard.empty()) {
    return {Outcome::kGuarded, about_route(route, "would lose the lines of the backend `" + guard +
                                                      "`; keep that name with --backend, or give `" + wanted.backend +
                                                      "` the same lines in the proxy's settings")};
  }
  if (is_owned && !is_own && wanted.sponsor.is_unnamed && !task.permit.backends.contains(entry->target.backend)) {
    return refused("belongs to the backend `" + entry->target.backend +
                   "`; get a token that names it with its conditions");
  }
  // No task can defend a route that a revoked token has set up, or a variant against the token that names it.
  const bool is_outranked = is_owned && !is_own && wanted.sponsor.outranks(entry->target.sponsor);
  const bool is_forfeit = is_owned && facts.is_revoked(*entry) &&
                          facts.valid_claim_of(route, entry->target.backend) == nullptr &&
                          (is_own || !facts.may_have_unknown_tasks(*entry));
  if (is_owned && !is_outranked && !is_forfeit) {
    const std::string& owner = entry->target.backend;
    const std::set<TaskId>& tasks = facts.service(owner).tasks;
    if (tasks.size() > tasks.count(id)) {
      if (is_own) return barred(conflict->name);
      return refused("belongs to the backend `" + owner + "`, " +
                     (facts.is_claimed(route, owner)
                          ? "which has tasks; stop those, or join it with --backend " + owner
                          : "whose tasks no longer claim it; free it with `shoal routes --remove`"));
    }
    if (is_own && task.former) return {Outcome::kHeld};
    if (is_own && may_harm_unknown_tasks(facts, *entry, wanted.options)) return {Outcome::kWaits, {}, true};
    // A backend that has just stopped may be restarting, and a version under a rule may be rolled back.
    const bool awaits_restart = !task.version.empty() && facts.stops_ms.contains(owner);
    if (!is_own && (awaits_restart || facts.may_have_unknown_tasks(*entry))) return {Outcome::kWaits};
  }
  if (!facts.knowledge.has_peers_routes) return {Outcome::kWaits};
  if (!is_owned && header_routes_beside(facts, route).size() >= kHeaderRoutesMax) {
    return refused("exceeds the limit of " + std::to_string(kHeaderRoutesMax) +
                   " routes that differ only in their headers; remove unused ones with `shoal routes --remove`");
  }
  if (!is_owned && wanted.sponsor.is_unnamed && has_half_of_header_routes(facts, route, wanted)) {
    return refused("exceeds the limit of " + std::to_string(kHeaderRoutesMax / 2) +
                   " variants that a token does not name; get a token that names it with its conditions");
  }
  const bool lacks_room = (!is_owned && facts.table.live() >= kRoutesMax) ||
                          (!facts.table.is_owner(wanted.backend) && facts.table.owners() >= kBackendsMax);
  if (!lacks_room) return {Outcome::kFree};
  return refused("exceeds the limit of " + std::to_string(kRoutesMax) + " routes and " + std::to_string(kBackendsMax) +
                 " backends; remove unused ones with `shoal routes --remove`");
}

std::string objection_to_task(const Facts& facts, const Claimant& claimant) {
  const Task& task = claimant.task;
  if (facts.revoked.contains(task.permit.token)) return "the task's token is revoked; get a new one from `shoal token`";
  if (task.backend.starts_with(kReservedPrefix) || facts.rules.reserved.contains(task.backend)) {
    return "the proxy uses the name `" + task.backend + "` itself; choose another with --backend";
  }
  if (!facts.rules.applies_options && task.declaration.is_protected()) {
    return "the route options auth and allow need `shoal proxy`, and a HAProxy with Lua; this HAProxy would serve the "
           "task without them";
  }
  // Under a rule other versions may be serving, so a task that would close their routes stays out instead.
  if (!task.version.empty() && !facts.demands.applies(task.backend, claimant.signature)) {
    const std::string unknown = unknown_auth_of(facts.rules, claimant);
    if (!unknown.empty()) return unknown + "; the task gets no requests until you correct or define the name";
  }
  return claimant.claims.option_fault;
}

std::string unknown_auth_of(const Rules& rules, const Claimant& claimant) {
  const auto fault_of = [&](const std::string& route, const Options& declared) -> std::string {
    const auto fixed = rules.fixed.find(route);
    const Options options = fixed == rules.fixed.end() ? declared : declared.overridden_by(fixed->second.options);
    for (const std::string& name : options.values_of(kAuth)) {
      if (name == kOff || rules.auth_names.contains(name)) continue;
      std::string defined;
      for (const std::string& one : rules.auth_names) {
        if (defined.size() < kNamesShownSize) defined.append(defined.empty() ? ", which has " : ", ").append(one);
      }
      return std::string("auth=").append(name).append(" is not in the proxy's setting proxy.auth").append(defined);
    }
    return {};
  };
  if (!claimant.task.declaration.is_protected()) return {};
  if (claimant.claims.routes.empty()) return fault_of({}, claimant.claims.shared);
  for (const auto& [route, options] : claimant.claims.routes) {
    if (std::string fault = fault_of(route, options); !fault.empty()) return fault;
  }
  return {};
}

bool defers(const Facts& facts, const Claimant& claimant, bool is_essential, bool is_routed) {
  const Role role = claimant.task.role;
  if (role == Role::kUndecided) return true;
  // A backend without any route does not exist in HAProxy, so its tasks could not even stand by.
  if (sets_options(role) || !is_routed) return false;
  return !is_essential || !facts.may_get_requests(claimant);
}

}  // namespace shoal::route
