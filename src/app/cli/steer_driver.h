// Carries out `shoal drain`, `maint` and `ready`.
#pragma once

#include <string>
#include <vector>

#include "app/cli/control_exchange.h"
#include "cli/steer_options.h"
#include "cli/wait_verdict.h"

namespace shoal::app {

/// Finds all tasks before it changes any. A task that refuses or does not answer does not stop the others.
[[nodiscard]] cli::Outcome run_steer(const cli::SteerOptions& command, cli::Format format,
                                     const config::Loaded& loaded);

/// Has the shoal at `socket` tell these tasks to stop, as `drain --stop` does. Adds those that will stop to `goal`, and
/// the errors of the others to `out`.
void stop_tasks_through(const std::string& socket, std::vector<std::string> tasks, cli::WaitGoal& goal,
                        cli::Outcome& out);

}  // namespace shoal::app
