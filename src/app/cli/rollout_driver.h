// Runs `shoal rollout`, which shifts traffic to a new version in steps. It polls a cluster member, feeds the responses
// to share::Rollout, and prints the progress.
#pragma once

#include <functional>
#include <string>

#include "app/cli/client/client.h"
#include "cli/rollout/rollout_options.h"

namespace shoal::app {

/// `print` must write to stdout, and return 0 on success or an exit code on failure. The outcome's exit code is:
///   0        if the last step passed
///   1        if the rollout was refused, rolled back, or overridden by another command
///   69       if no member is reachable
///   75       if a step timed out
///   128 + N  if signal N interrupted the rollout
[[nodiscard]] cli::Outcome run_rollout(const cli::RolloutOptions& command, Client& client,
                                       const std::function<int(const std::string&)>& print);

}  // namespace shoal::app
