// Decides which idle tasks (application instances) replace the serving tasks that leave a backend, without I/O.
//
// A rule such as `version=v2 100%` divides a backend's tasks into groups, called "sides", and gives each side a share
// of the requests. An orchestrator does not know the rule. It stops serving tasks as soon as new tasks are healthy,
// even if the new tasks get no requests. Each task that leaves creates a vacancy, which is filled in one of two ways:
//
//   Successors   Tasks of a version that appeared after the rule was set fill a recent vacancy at once.
//   Spill-over   Other idle or lightly loaded tasks fill it for a while after the side has become overloaded.
//                A rolled-back version never does.
//
// A server that fills a vacancy is "lent" to that side: decide.h treats it as one of the side's own servers.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <span>

#include "base/time.h"
#include "share/rule.h"
#include "sidecar/policy/decide.h"
#include "sidecar/policy/share_lapse.h"

namespace shoal::sidecar {

/// Holds the facts about a server's task that Candidate lacks.
struct TaskOrigin {
  // True if the task's version appeared after the rule was set, and is not named in the rule.
  bool is_new_version = false;
  bool is_former = false;  // True if the task is moving from this server to another port.
  // True if the server already got requests when this sidecar started.
  bool was_found_serving = false;
  bool is_lent = false;  // fill_vacancies() sets this if the server fills a vacancy.
};

/// Holds the history of one side. The history survives changes of the rule as long as the side's share is above 0%.
struct SideHistory {
  // True if this sidecar (the shoal process beside HAProxy) has run since the side got its share, and so has seen every
  // task leave.
  bool knows_size = false;
  std::uint32_t places = 0;  // This is the highest number of tasks that the side has had.
  std::uint32_t vacant = 0;
  std::uint32_t successors = 0;
  std::uint32_t spilled = 0;  // Counts the tasks that fill a vacancy by spill-over.
  bool is_counted = false;    // A change of the rule clears this, so that `places` is counted again.
  bool may_spill = false;     // True if spill-over is off, but the side has vacancies that idle tasks could fill.
  bool spills = false;
  Instant shrunk_at{};
  Instant spills_until{};  // Spill-over lasts at least until this time, unless no vacancy is left.
  Duration spill_time{};
  // These loads are in requests per second per task of the side.
  double load = 0;
  double load_when_full = 0;
  double load_at_spill = 0;
  ShareLapse lapse{};

  /// Starts spill-over. Call this when the side's servers are overloaded.
  void spill(Instant now);
};

struct RuleHistory {
  std::array<SideHistory, share::kSidesMax> sides{};
  // This is the number of serving servers (weight above 0) that this sidecar first found in HAProxy.
  std::uint32_t found_serving = 0;

  [[nodiscard]] bool has_lapsed_share() const {
    return std::any_of(sides.begin(), sides.end(), [](const SideHistory& side) { return side.lapse.has_lapsed(); });
  }
  [[nodiscard]] bool has_successors() const {
    return std::any_of(sides.begin(), sides.end(), [](const SideHistory& side) { return side.successors > 0; });
  }
};

struct VacancyInputs {
  Instant now;
  double rate = 0;  // This is the backend's rate in requests per second.
  // This is false at startup, when some tasks may not be discovered yet.
  bool knows_all_sides = true;
  // This has a bit for each side whose version the operator has rolled back.
  std::uint8_t rolled_back = 0;
  // True if the sidecar has the record of which versions ran when the rule was set. A newly started sidecar then infers
  // from HAProxy's weights which vacancies were filled. Without the record it does not, because the weights may be left
  // over from a different rule.
  bool has_memory = true;
  // Returns true if the side has a running task that is not ready, is drained or is in maintenance. The sidecar adds no
  // server for such a task, so the task may be missing from `servers`.
  std::function<bool(share::Side)> has_inactive_task;
};

/// Moves each server that fills a vacancy to the side that it is lent to. Returns a bit mask of the lending sides.
/// REQUIRES: both spans have the same size.
std::uint8_t fill_vacancies(const share::Rule& rule, RuleHistory& history, const VacancyInputs& inputs,
                            std::span<Candidate> servers, std::span<TaskOrigin> origins);

}  // namespace shoal::sidecar
