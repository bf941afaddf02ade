// Takes the outliers (outliers.h) among one HAProxy's servers out of rotation for a while: haproxy.eject.
//
// An ejected server is taken out like any other, with weight 0 and maintenance. So its requests go on, its bound
// clients move, it does not look like an operator's, and the next sidecar brings it back.
//
// It shares the floor with RemovalFloor: an ejected server is part of its backend, and not of what stays. When too few
// stay, because others have gone or are down, ejected ones return early.
#pragma once

#include <cstdint>
#include <span>

#include "base/containers.h"
#include "base/rng.h"
#include "sidecar/rotation/removal_floor.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_goal.h"
#include "sidecar/table/server_table.h"

namespace shoal::sidecar {

class Ejector {
 public:
  Ejector(const GoalInputs& inputs, ServerTable& table, RemovalFloor& floor, PlanSchedule& schedule,
          const BackendCatalog& catalog, Rng rng)
      : inputs_(inputs), table_(table), floor_(floor), schedule_(schedule), catalog_(catalog), rng_(rng) {}

  /// The counters of these rows, which are one backend's, have been read.
  void on_counters(Instant now, std::span<const std::uint32_t> rows, Reporter& report);
  /// A planning pass begins, after the floor's: ends the ejections that are over.
  void begin_pass(Instant now, Reporter& report);
  /// What is to be done of `goal`, which the floor has seen.
  [[nodiscard]] Wanted apply(Instant now, std::uint32_t row, const Wanted& goal);

  [[nodiscard]] std::uint64_t ejections(std::uint32_t backend_number) const {
    return backends_[backend_number].ejections;
  }

 private:
  struct Backend {
    std::uint64_t ejections;
    std::uint32_t returning;  // In this pass.
  };

  [[nodiscard]] bool is_on_for(const Server& server) const;
  /// Whether the floor holds with `change` servers more in rotation.
  [[nodiscard]] bool floor_holds(Instant now, const Server& server, std::int64_t change);
  [[nodiscard]] bool may_eject(Instant now, const Server& server);
  void eject(Instant now, std::uint32_t row, Outlier why, Reporter& report);

  GoalInputs inputs_;
  ServerTable& table_;
  RemovalFloor& floor_;
  PlanSchedule& schedule_;
  const BackendCatalog& catalog_;
  Rng rng_;
  ZeroedArray<Backend> backends_{ServerTable::kBackendsMax + 1};
  bool has_ejected_ = false;  // False only if no server is.
};

/// Why it was ejected, for people.
[[nodiscard]] FixedString<127> ejection_reason(const EjectionState& state);

}  // namespace shoal::sidecar
