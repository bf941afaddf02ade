// Implements `shoal drain`, `shoal maint` and `shoal ready`, which take tasks out of rotation or put them back.
#pragma once

#include <string>
#include <vector>

#include "app/cli/client/client.h"
#include "cli/steer/steer_options.h"
#include "cli/wait/wait_verdict.h"

namespace shoal::app {

/// Resolves all selected tasks before changing any of them. If one task refuses or does not respond, the command
/// continues with the remaining tasks.
[[nodiscard]] cli::Outcome run_steer(const cli::SteerOptions& command, Client& client);

/// Sends `drain --stop` to `tasks` through the client's shoal. Tasks that accept are added to `goal`, so that the
/// caller can wait for their exit. Errors are added to `out`.
void stop_tasks_through(Client& client, std::vector<std::string> tasks, cli::WaitGoal& goal, cli::Outcome& out);

}  // namespace shoal::app
