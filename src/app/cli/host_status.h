// `shoal status` on a host where several shoals run.
#pragma once

#include <vector>

#include "app/cli/control_exchange.h"

namespace shoal::app {

/// Asks all of them at once, and prints sidecars first; as JSON, one object per line. One that fails is reported and
/// sets the exit code, but does not hide the others.
[[nodiscard]] cli::Outcome host_status(cli::Format format, const std::vector<ControlPlace>& shoals, Duration timeout);

}  // namespace shoal::app
