// `shoal doctor`: what is wrong with the settings, with each shoal that runs here, and with HAProxy's configuration;
// each with what follows from it and what to change.
#pragma once

#include "app/cli/control_exchange.h"
#include "config/cli.h"

namespace shoal::app {

/// The exit code is 1 when there is an error or a warning, else 0. `loaded` may have errors: they are findings.
[[nodiscard]] ControlOutcome run_doctor(const config::Command& command, const config::Loaded& loaded);

}  // namespace shoal::app
