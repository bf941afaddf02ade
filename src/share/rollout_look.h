// What the sidecars report to a rollout, about once a second.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "share/counts.h"

namespace shoal::share {

/// One side at one sidecar.
struct SideLook {
  Counts counts;  // Since SidecarLook::counting_id has changed.
  std::uint32_t tasks = 0;
  std::uint32_t healthy = 0;
  std::uint32_t ejected = 0;
  std::uint32_t in_flight = 0;
  std::uint32_t possible = 0;  // Its share by the weights.
  std::uint32_t failing = 0;   // These tasks are unhealthy, restarting, marked down or ejected.
  std::uint32_t held = 0;      // These failing tasks are still in rotation, so `healthy` counts them too.

  [[nodiscard]] std::uint32_t working() const { return healthy - std::min(healthy, held); }
};

/// What a sidecar that has the rollout's rule reports.
struct SidecarLook {
  std::string name;
  std::uint64_t counting_id = 0;
  SideLook new_side;
  SideLook old_side;
};

struct RolloutLook {
  bool is_replaced = false;  // Somebody else has changed the shares since.
  bool is_applied = false;   // By all sidecars.
  std::vector<SidecarLook> sidecars;
};

}  // namespace shoal::share
