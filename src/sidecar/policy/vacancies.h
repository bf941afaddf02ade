// Decides who takes the place of the tasks that leave a side. An orchestrator knows nothing of shares: it retires
// serving tasks as soon as new ones are healthy, even if those stand by. Pure.
//
//   Successors   Tasks of a version that the rule has never seen (share/rule_memory.h) take the places at once.
//   Spill-over   Other idle tasks take them only while the side is overloaded. A rolled-back version never does.
//
// A server takes a place by counting for that side in decide.h.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>

#include "base/time.h"
#include "share/rule.h"
#include "sidecar/policy/decide.h"
#include "sidecar/policy/share_lapse.h"

namespace shoal::sidecar {

/// What a Candidate does not say of its task.
struct TaskOrigin {
  bool is_new_version = false;  // The rule does not name its version, and has never seen it.
  bool is_lent = false;         // fill_vacancies sets this.
};

/// The history of a side that has a share. It outlasts changes of the rule while the side keeps a share.
struct SideHistory {
  bool knows_size = false;   // This sidecar has run since the side got its share, so it has seen every task leave.
  std::uint32_t places = 0;  // The most tasks that the side has had.
  std::uint32_t vacant = 0;
  std::uint32_t successors = 0;
  std::uint32_t spilled = 0;  // The other tasks that fill a place.
  bool is_counted = false;    // A change of the rule clears this, so that `places` is counted again.
  bool may_spill = false;     // The side has places left, and tasks could fill them.
  bool spills = false;
  Instant shrunk_at{};
  Instant spills_until{};  // The side does not try alone again before this.
  Duration spill_time{};
  // These are requests a second for each of the side's tasks.
  double load = 0;
  double load_when_full = 0;
  double load_at_spill = 0;
  ShareLapse lapse{};

  /// Lets the side spill over, because its servers are overloaded.
  void spill(Instant now);
};

struct RuleHistory {
  std::array<SideHistory, share::kSidesMax> sides{};
  std::uint32_t found_serving = 0;  // So many servers had a weight when this sidecar first saw any.

  [[nodiscard]] bool has_lapsed_share() const {
    return std::any_of(sides.begin(), sides.end(), [](const SideHistory& side) { return side.lapse.has_lapsed(); });
  }
  [[nodiscard]] bool has_successors() const {
    return std::any_of(sides.begin(), sides.end(), [](const SideHistory& side) { return side.successors > 0; });
  }
};

struct VacancyInputs {
  Instant now;
  double rate = 0;  // The backend's requests a second.
  // The next two fields are copies of the fields with the same names in BackendPolicy (decide.h).
  bool knows_all_sides = true;
  std::uint8_t rolled_back = 0;
  bool has_memory = true;  // Without the rule's memory, the weights that a new sidecar finds may be another rule's.
};

/// Changes the side of the servers that fill a place. Returns a bit for each side that has lent one.
/// REQUIRES: both spans have the same size.
std::uint8_t fill_vacancies(const share::Rule& rule, RuleHistory& history, const VacancyInputs& inputs,
                            std::span<Candidate> servers, std::span<TaskOrigin> origins);

}  // namespace shoal::sidecar
