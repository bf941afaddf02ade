// What `shoal servers` and `shoal status` say about task.warm_up.
#pragma once

#include <string>

#include "sidecar/core.h"

namespace shoal::status {

/// Says that a serving task is warming up, or why its setting has no effect. Returns nothing for any other task.
[[nodiscard]] std::string warm_up_text(const sidecar::Core& core, const sidecar::TaskRecord& record);

}  // namespace shoal::status
