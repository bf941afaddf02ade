// `shoal drain`, `maint` and `ready` with several names, --tag, --backend or --wait.
#pragma once

#include "app/cli/control_exchange.h"
#include "config/cli.h"

namespace shoal::app {

/// False for one name and none of those flags, which is a single request.
[[nodiscard]] bool steers_a_set(const config::Command& command);

/// For the command with one name, at a terminal: returns its outcome if it is called off (confirmation.h).
[[nodiscard]] std::optional<ControlOutcome> ask_about_one_task(const config::Command& command,
                                                               const std::string& socket);
/// Finds all tasks before it changes any. A task that refuses or does not answer does not stop the others.
[[nodiscard]] ControlOutcome run_steer_set(const config::Command& command, const config::Loaded& loaded);

}  // namespace shoal::app
