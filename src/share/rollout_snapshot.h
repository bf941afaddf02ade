// Defines the reports that `shoal rollout` collects about once a second from the sidecar beside each HAProxy.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "share/counts.h"

namespace shoal::share {

/// SideSnapshot is one sidecar's view of the tasks (instances of the user's service) of either the new or the old
/// version.
struct SideSnapshot {
  Counts counts;  // These counters restart whenever SidecarSnapshot::counting_id changes.
  std::uint32_t tasks = 0;
  std::uint32_t healthy = 0;
  std::uint32_t ejected = 0;
  std::uint32_t in_flight = 0;
  // HAProxy's weights give these tasks this share of the requests, in hundredths of a percent.
  std::uint32_t possible = 0;
  std::uint32_t failing = 0;  // Counts the tasks that are unhealthy, restarting, marked down or ejected.
  // Counts the failing tasks that stay in rotation because too few would remain otherwise. `healthy` includes them.
  std::uint32_t held = 0;

  [[nodiscard]] std::uint32_t working() const { return healthy - std::min(healthy, held); }
};

/// SidecarSnapshot is the report of one sidecar that has received the rollout's traffic split.
struct SidecarSnapshot {
  std::string name;
  std::uint64_t counting_id = 0;
  SideSnapshot new_side;
  SideSnapshot old_side;
};

struct RolloutSnapshot {
  bool is_replaced = false;  // True if another command has changed the traffic split since the rollout set it.
  bool is_applied = false;   // True if all sidecars have applied the rollout's traffic split.
  std::vector<SidecarSnapshot> sidecars;
};

}  // namespace shoal::share
