// Succession lets idle tasks replace the serving tasks that leave a backend, in one HAProxy. A task is an instance of
// the user's server. The policy is in vacancies.h.
//
// A rule such as `version=v2 100%` divides a backend's tasks into groups, called "sides". Tasks whose side gets 0% of
// the requests are idle. This class watches the sides that have lost tasks. If such a side is overloaded, its requests
// "spill over" to idle tasks, and this is logged.
#pragma once

#include <cstdint>
#include <span>

#include "base/containers.h"
#include "sidecar/policy/load.h"
#include "sidecar/policy/share_rules.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

class Succession {
 public:
  Succession(const Registry& registry, ShareRules& rules, ServerTable& table, PlanSchedule& schedule)
      : registry_(registry), rules_(rules), table_(table), schedule_(schedule), origins_(table.capacity()) {}

  /// Reassigns idle servers to the sides that need them, and returns a bit mask of the sides that they came from. Call
  /// this before decide(). `servers` are the backend's non-backup servers, in ServerTable::each_of_backend() order.
  [[nodiscard]] std::uint8_t fill(Instant now, std::uint32_t backend, std::span<Candidate> servers, Reporter& report);
  /// Call this after the counters of one backend's servers (`rows`) have been read.
  void on_counters(Instant now, std::span<const std::uint32_t> rows, const UsualLoad& usual);
  /// Returns true if the counters should be read more often, because a side has just lost tasks and may need to spill
  /// over.
  [[nodiscard]] bool is_alert(Instant now) const { return now < alert_until_; }

 private:
  const Registry& registry_;
  ShareRules& rules_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  FixedVector<TaskOrigin> origins_;  // This is scratch space for fill().
  // Holds, for each backend, a bit mask of the sides that were last logged as spilling over.
  ZeroedArray<std::uint8_t> spilling_{ServerTable::kBackendsMax + 1};
  Instant alert_until_{};
};

}  // namespace shoal::sidecar
