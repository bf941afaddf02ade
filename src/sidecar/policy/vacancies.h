// Who takes the place of the tasks that leave a side. An orchestrator knows nothing of shares: it retires serving tasks
// as soon as new ones are healthy, even if those stand by. Pure.
//
//   Successors   Tasks that the rule does not name, of a version that came after it, take the places at once.
//   Spill-over   Other idle tasks take them only when the side is overloaded, and never those that were rolled back.
//   Lapse        A share ends when all its tasks are gone, and unnamed ones serve for good.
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

namespace shoal::sidecar {

/// When a task came, compared with the moment at which its side was put on standby.
enum class Arrival : std::uint8_t { kBefore, kUnknown, kAfter };

/// What a Candidate does not say of its task.
struct TaskOrigin {
  Arrival arrival = Arrival::kUnknown;
  std::uint32_t version = 0;  // A hash of its value for the rule's tag.
  bool is_lent = false;       // Set by fill_vacancies.
};

/// Of one side. It outlasts changes of the rule while the side keeps, or keeps lacking, a share.
struct SideHistory {
  // On standby
  std::uint64_t since_order = 0;    // TaskRecord::order of the last task before.
  std::uint64_t since_ms = 0;       // The rule's version; 0: it is from the settings.
  std::int64_t since_revision = 0;  // That version's in etcd; 0: not known.
  bool was_witnessed = false;       // This sidecar ran at that moment.
  bool is_rolled_back = false;      // Its 0% was set while it had tasks.

  // With a share
  std::uint32_t places = 0;  // The most tasks that it has had.
  std::uint32_t vacant = 0;
  std::uint32_t successors = 0;
  std::uint32_t spilled = 0;  // Other tasks that fill a place.
  bool is_counted = false;    // Under this rule.
  bool may_spill = false;     // It has places left, and tasks could fill them.
  bool spills = false;
  bool has_lapsed = false;
  Instant shrunk_at{};
  Instant empty_since = kNever;
  Instant spills_until{};  // At least.
  Duration spill_time{};
  // Requests a second for each of its tasks.
  double load = 0;
  double load_when_full = 0;
  double load_at_spill = 0;

  /// Its servers are overloaded.
  void spill(Instant now);
};

struct RuleHistory {
  std::array<SideHistory, share::kSidesMax> sides{};

  [[nodiscard]] bool has_lapsed_share() const {
    return std::any_of(sides.begin(), sides.end(), [](const SideHistory& side) { return side.has_lapsed; });
  }
};

struct VacancyInputs {
  Instant now;
  double rate = 0;              // The backend's requests a second.
  bool knows_all_sides = true;  // See BackendPolicy.
};

/// Changes the side of the servers that fill a place. Returns a bit for each side that has lent one.
/// REQUIRES: both spans have the same size.
std::uint8_t fill_vacancies(const share::Rule& rule, RuleHistory& history, const VacancyInputs& inputs,
                            std::span<Candidate> servers, std::span<TaskOrigin> origins);

}  // namespace shoal::sidecar
