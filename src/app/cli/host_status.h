// Implements `shoal status` for a host on which several shoal processes run.
#pragma once

#include <vector>

#include "app/cli/client/client.h"

namespace shoal::app {

/// Queries all `shoals` concurrently and returns their statuses, sidecars first. JSON output has one object per line. A
/// failed query is reported and sets the exit code, but the remaining statuses are still shown.
[[nodiscard]] cli::Outcome host_status(Client& client, const std::vector<ControlPlace>& shoals, Duration timeout);

}  // namespace shoal::app
