// Connects the loop of `shoal renew` (cli/renew/renew_run.h) to the running shoals and to the terminal.
#pragma once

#include <vector>

#include "app/cli/client/client.h"
#include "cli/outcome.h"
#include "cli/renew/renew_run.h"

namespace shoal::app {

using cli::RenewRun;

/// Prints a line for each step, unless the format is JSON.
[[nodiscard]] cli::Outcome run_renew(Client& client, const RenewRun& run, std::vector<cli::TaskRenewal> tasks);

}  // namespace shoal::app
