// `shoal drain`, `maint` and `ready` with several names, --tag, --backend or --wait.
#pragma once

#include "app/cli/control_exchange.h"
#include "config/cli.h"

namespace shoal::app {

/// False for one name and none of those flags, which is a single request.
[[nodiscard]] bool steers_a_set(const config::Command& command);

/// Finds all tasks before it changes any. A task that refuses or does not answer does not stop the others.
[[nodiscard]] ControlOutcome run_steer_set(const config::Command& command, const config::Loaded& loaded);

}  // namespace shoal::app
