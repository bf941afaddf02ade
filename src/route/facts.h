// Facts holds everything that a proxy knows about routes. Router records the facts, and pure functions derive the rest:
//
//   grants.h      whether a task may have a route
//   conditions.h  whether the condition of a claim in the table has been met, or the claim is void
//   resolve.h     the routes in force, which in_force.h keeps up to date
//   questions.h   the answers for commands and for reloading tasks
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "route/demands.h"
#include "route/route_table.h"

namespace shoal::route {

using TaskId = std::uint32_t;

struct Rules {
  std::vector<std::string> domains;  // Routes must be under these domains. An empty list allows any host.
  Routes fixed;                      // These routes come from the proxy's settings.
  // If set, this backend's tasks may get the default route (kAnyHost) when they declare no route.
  std::string default_backend;
  Names reserved{};  // Tasks may not join these backends, or any whose name begins with kReservedPrefix.
  // This is true if haproxy.cfg has the rules for route options, and can match every kind of route (needs_proxy).
  bool applies_options = false;
  Names auth_names{};                     // The proxy's settings define these values of the option auth.
  bool is_default_backend_named = false;  // True if the operator has set haproxy.backend.
};

/// Maps a backend's name to its custom haproxy.cfg lines.
using BackendLines = std::map<std::string, std::set<std::string>, std::less<>>;

struct Task {
  std::string backend;
  Declaration declaration;
  bool is_ready = false;  // True if the task can serve requests. Only a ready task acquires new routes.
  Role role = Role::kChosen;
  std::string version{};       // This is empty if the backend has no rule.
  std::uint64_t revision = 0;  // This is Choice::revision.
  // True if the task is chosen, but the rule gives the rest of the requests to another version, the "main" one.
  bool is_canary = false;
  // While a reload of the task is on trial, this is its previous declaration, or an empty one if that is unknown.
  std::optional<Declaration> former{};
  Permit permit{};
  friend bool operator==(const Task&, const Task&) = default;
};

struct Grant {
  std::vector<std::string> granted;
  std::string refusal;      // Explains one of the refusals, and how to fix it. It is empty if nothing was refused.
  bool waits = false;       // True if some claim cannot be decided yet.
  bool is_admitted = true;  // True if the task may receive its backend's requests.
  // These routes were refused because the task's backend lacks custom lines that protect them.
  std::vector<std::string> guarded{};
  bool has_pending_options = false;  // True if a granted route does not yet have the options that the task declares.
  bool is_closed = false;            // True if `refusal` is about a granted route, which answers 503 for that reason.
  // This is the value of Router::changes() from which the routes have the protection that the task demands. The task
  // must get no requests until HAProxy has those routes.
  std::uint64_t protected_from = 0;
  std::vector<std::string> deferred{};  // These routes are free, and are granted when the task's version is chosen.

  [[nodiscard]] bool has(std::string_view route) const {
    return std::find(granted.begin(), granted.end(), route) != granted.end();
  }
  /// Returns true if `routes` send every granted route to `backend`.
  [[nodiscard]] bool is_in(const Routes& routes, std::string_view backend) const;
  friend bool operator==(const Grant&, const Grant&) = default;
};

/// Knowledge describes how complete this proxy's view of the cluster is.
struct Knowledge {
  bool has_peers_routes = false;
  bool has_all_tasks = false;
  // This is the Unix time at which the proxy started. Only tasks from before that time may still be undiscovered. So
  // if a backend got its route later, we assume that we know its tasks even while has_all_tasks is false.
  std::int64_t started_ms = INT64_MAX;
  // In these backends, HAProxy may use a server whose task has not been heard from. Without a value, any backend may.
  std::optional<Names> unheard{};

  /// Returns true if no unknown task gets the backend's requests.
  [[nodiscard]] bool has_heard(std::string_view backend) const {
    return has_all_tasks || (unheard && !unheard->contains(backend));
  }
  friend bool operator==(const Knowledge&, const Knowledge&) = default;
};

struct Claimant {
  Task task;
  Claims claims;
  Grant verdict;
  // While the task is admitted, this is the version of it that its Service and the demands count.
  std::optional<Task> counted{};
  std::string signature{};  // This is the protection_signature() of `claims`.
};

[[nodiscard]] inline bool is_serving(const Claimant& one) {
  return one.task.is_ready && one.task.role == Role::kChosen;
}
[[nodiscard]] inline bool is_ready_successor(const Task& task) {
  return task.is_ready && task.role == Role::kSuccessor;
}

/// A Service holds the admitted tasks of one backend.
struct Service {
  std::set<TaskId> tasks;
  std::int64_t has_tasks_since_ms = 0;
  int ready_without_rule = 0;
  int on_trial = 0;
  int chosen = 0;
  int successors = 0;

  /// Returns true if a new version has taken the place of all chosen tasks.
  [[nodiscard]] bool is_succeeded() const { return chosen == 0 && successors > 0; }
};

/// Maps routes to the entries that count in place of those in the table.
using Replacements = std::map<std::string, Entry, std::less<>>;

struct Facts {
  Rules rules;
  RoutesByBackend fixed_backends;  // This is an index of `rules.fixed`.
  BackendLines lines;
  Knowledge knowledge;
  RouteTable table;
  // These routes count as removed. Their claims are void, but a peer that does not know that yet has restored them.
  Replacements void_claims;
  Demands demands;
  RevokedTokens revoked;
  std::map<TaskId, Claimant> tasks;
  // These tasks have a claim that is refused, undecided or deferred, or options that do not apply yet.
  std::set<TaskId> unsettled;
  // The key of the remaining maps is a backend.
  std::map<std::string, Service, std::less<>> services;  // This has only the backends that have tasks.
  std::map<std::string, Choice, std::less<>> choices;    // This has only the backends with a conditional claim.
  // A peer has just named these backends as the owners of a route, so their tasks may not have contacted us yet. The
  // value is the Unix time of that event.
  std::map<std::string, std::int64_t, std::less<>> new_owners_ms;
  // A task of these backends has just stopped, and may be restarting.
  std::map<std::string, std::int64_t, std::less<>> stops_ms;

  /// Returns a Service without tasks for an unknown backend.
  [[nodiscard]] const Service& service(std::string_view backend) const;
  /// Returns the first admitted task of the backend that passes the test, or null.
  template <typename Test>
  [[nodiscard]] const Claimant* find_task(std::string_view backend, Test test) const {
    for (const TaskId id : service(backend).tasks) {
      if (const Claimant& claimant = tasks.find(id)->second; test(claimant)) return &claimant;
    }
    return nullptr;
  }

  /// Returns true if the task is in use, or if its protection applies so that a client with a cookie can reach it.
  [[nodiscard]] bool may_get_requests(const Claimant& claimant) const;
  /// Returns true if the task holds the route, and either is in use or would lose a protection without the route.
  [[nodiscard]] bool needs(const Claimant& claimant, std::string_view route) const;
  /// Returns true if the task holds the route. A task that is rolled back must also need it.
  [[nodiscard]] bool upholds(const Claimant& claimant, std::string_view route) const;
  [[nodiscard]] bool is_needed(std::string_view route, std::string_view backend) const;
  [[nodiscard]] bool is_claimed(std::string_view route, std::string_view backend) const;
  /// Returns the options with which a valid token claims the route for the backend, or null.
  [[nodiscard]] const Options* valid_claim_of(std::string_view route, std::string_view backend) const;
  /// Returns a task that was refused the route because its backend lacks the route's custom lines, or null.
  [[nodiscard]] const Task* task_lacking_lines_of(std::string_view route) const;

  [[nodiscard]] bool knows_tasks_of(const Entry& entry) const {
    return knowledge.has_all_tasks || entry.since_ms >= knowledge.started_ms;
  }
  /// Returns true if an unknown task may claim the entry's route. The route must then not be taken from its backend.
  [[nodiscard]] bool may_have_unknown_tasks(const Entry& entry) const {
    return !knows_tasks_of(entry) || new_owners_ms.contains(entry.target.backend);
  }
  /// Returns true if an unknown task may be getting the requests of the entry's route.
  [[nodiscard]] bool may_serve_unknown_tasks(const Entry& entry) const {
    const std::string& backend = entry.target.backend;
    return !(knows_tasks_of(entry) || knowledge.has_heard(backend)) || new_owners_ms.contains(backend);
  }

  [[nodiscard]] bool is_allowed(std::string_view route) const;
  [[nodiscard]] bool is_routed(std::string_view backend) const {
    return table.is_owner(backend) || fixed_backends.contains(backend);
  }
  [[nodiscard]] bool is_revoked(const Entry& entry) const { return revoked.contains(entry.target.sponsor.token); }
  /// Returns true if the backend `from` has a custom line that `to` lacks.
  [[nodiscard]] bool loses_lines(std::string_view from, std::string_view to) const;
  /// Returns the route that gets the requests of `route` in its absence, or an empty string.
  [[nodiscard]] std::string route_below(const std::string& route) const;
  /// REQUIRES: `route` is in the settings or in the table.
  [[nodiscard]] const std::string& backend_of(std::string_view route) const;
  /// Returns the message if the backend is in maintenance.
  [[nodiscard]] std::optional<std::string> maintenance_of(std::string_view backend) const;
};

}  // namespace shoal::route
