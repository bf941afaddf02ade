// Answers what commands and reloading tasks ask about the routes.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "route/facts.h"
#include "route/proposal.h"

namespace shoal::route {

/// An objection says why a route cannot be removed.
struct Objection {
  std::string reason;  // The reason is empty if the route can be removed.
  // This is true if the settings or a task need the route, and false if this proxy does not know the route or all of
  // its tasks.
  bool is_needed = false;
};
[[nodiscard]] Objection objection_to_removal(const Facts& facts, const Routes& in_force, std::string_view route);

struct Refusal {
  std::string reason{};       // This is empty if a running task would get all the routes at once.
  bool is_temporary = false;  // True if the routes only wait, as they do after the proxy's start.
};
[[nodiscard]] Refusal refusal_of(const Facts& facts, const Proposal& proposal);

/// Progress says how far a proposal has come that a task has since announced.
struct Progress {
  bool is_granted = false;
  bool is_final = false;               // True if the task has ended its trial.
  bool has_pending_options = false;    // True if other options apply too, or instead.
  std::vector<std::string> unclaimed;  // These routes of the backend are claimed by no task.
  std::vector<std::string> leaving;    // These routes are still there, and will be removed as soon as that is safe.
};
[[nodiscard]] Progress progress_of(const Facts& facts, const Proposal& proposal);

/// A Stray is a route whose requests go to tasks that do not claim it, because no task that may serve does.
struct Stray {
  std::string route;
  std::string backend;
  bool is_rolled_back = false;  // True if a rolled-back version has added the route.
};
/// Returns the strays of the backend, or of all backends if the name is empty.
[[nodiscard]] std::vector<Stray> strays_of(const Facts& facts, std::string_view backend);
/// Returns true if the route is in the table, and its backend has tasks of which none claims it.
[[nodiscard]] bool is_left_over(const Facts& facts, std::string_view route);
/// Returns the routes that ready tasks on standby will get when their version is chosen.
[[nodiscard]] std::set<std::string> deferred_routes(const Facts& facts);

}  // namespace shoal::route
