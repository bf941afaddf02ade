// Builds the text that `shoal servers` and `shoal status` show for task.warm_up, the setting that raises a new server's
// weight gradually.
#pragma once

#include <string>

#include "sidecar/core.h"

namespace shoal::status {

/// Returns a message that a serving task is warming up, or that explains why task.warm_up has no effect on it. Returns
/// an empty string for any other task.
[[nodiscard]] std::string warm_up_text(const sidecar::Core& core, const sidecar::TaskRecord& record);

/// Returns true if some HAProxy gives the task less than its weight, because of task.warm_up.
[[nodiscard]] bool is_warming_up(const sidecar::Core& core, const sidecar::TaskRecord& record);

}  // namespace shoal::status
