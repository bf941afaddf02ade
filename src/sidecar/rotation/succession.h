// Applies vacancies.h to one HAProxy's servers, watches the sides that have shrunk for overload, and logs both.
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
  Succession(const Registry& registry, ShareRules& rules, const ServerTable& table, PlanSchedule& schedule)
      : registry_(registry), rules_(rules), table_(table), schedule_(schedule), origins_(table.capacity()) {}

  /// Before the decision about `servers`, which are the backend's in the table's order. Returns as fill_vacancies.
  [[nodiscard]] std::uint8_t fill(Instant now, std::uint32_t backend, std::span<Candidate> servers, Reporter& report);
  /// These rows of one backend have new counters.
  void on_counters(Instant now, std::span<const std::uint32_t> rows, const UsualLoad& usual);
  /// A side that could spill over has just shrunk, so the counters are to be read often.
  [[nodiscard]] bool is_alert(Instant now) const { return now < alert_until_; }

 private:
  const Registry& registry_;
  ShareRules& rules_;
  const ServerTable& table_;
  PlanSchedule& schedule_;
  FixedVector<TaskOrigin> origins_;                                    // Of one pass.
  ZeroedArray<std::uint8_t> spilling_{ServerTable::kBackendsMax + 1};  // By backend: the sides, as last logged.
  Instant alert_until_{};
};

}  // namespace shoal::sidecar
