// Runs `shoal deploy`. cli::Deployment decides the steps, and this driver executes them with the code behind `shoal
// share`, `shoal rollout` and `shoal drain`.
#pragma once

#include "app/cli/client/client.h"
#include "cli/deploy/deploy_options.h"
#include "cli/outcome.h"

namespace shoal::app {

/// Prints the progress to stdout. The output of the user's command, which starts the new version, goes to stderr.
[[nodiscard]] cli::Outcome run_deploy(const cli::DeployOptions& options, Client& client);

}  // namespace shoal::app
