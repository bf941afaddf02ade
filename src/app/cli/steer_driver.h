// Carries out `shoal drain`, `maint` and `ready`.
#pragma once

#include "app/cli/control_exchange.h"
#include "cli/steer_options.h"

namespace shoal::app {

/// Finds all tasks before it changes any. A task that refuses or does not answer does not stop the others.
[[nodiscard]] cli::Outcome run_steer(const cli::SteerOptions& command, cli::Format format,
                                     const config::Loaded& loaded);

}  // namespace shoal::app
