// Declares deliberate faults ("plants") that the simulation's checkers must detect. These faults concern traffic
// splitting and backup servers. They are part of the full list that sidecar_plants() returns.
#pragma once

#include <span>

#include "sim/sidecar_plants.h"

namespace shoal::test {

[[nodiscard]] std::span<const SidecarPlant> standby_plants();

}  // namespace shoal::test
