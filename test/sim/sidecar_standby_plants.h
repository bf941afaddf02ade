// Planted faults that concern rules for shares and backups. sidecar_plants() includes them.
#pragma once

#include <span>

#include "sim/sidecar_plants.h"

namespace shoal::test {

[[nodiscard]] std::span<const SidecarPlant> standby_plants();

}  // namespace shoal::test
