// `shoal rollout`: drives share::Rollout with a member's answers, and tells its progress.
#pragma once

#include <functional>
#include <string>

#include "app/cli/control_exchange.h"
#include "cli/rollout_options.h"
#include "config/load.h"

namespace shoal::app {

/// `print` writes to stdout, and returns 0 or the exit code of its failure. Exits with 0 after the last step; 1 if it
/// was refused, rolled back or replaced; 75 at a step's timeout; 69 without a member; 128 and the number of a signal.
[[nodiscard]] cli::Outcome run_rollout(const cli::RolloutOptions& command, bool json, const config::Loaded& loaded,
                                       const std::function<int(const std::string&)>& print);

}  // namespace shoal::app
