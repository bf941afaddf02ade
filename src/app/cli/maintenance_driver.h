// Implements `shoal maint --backend` and `shoal ready --backend` without names or tags, which make the proxies answer a
// whole backend's requests with a maintenance page, and end that.
#pragma once

#include "app/cli/client/client.h"
#include "cli/steer/steer_options.h"

namespace shoal::app {

/// Returns once every proxy's HAProxy has the change, or a few seconds have passed. --wait extends that.
[[nodiscard]] cli::Outcome run_maintenance(const cli::SteerOptions& command, Client& client);

}  // namespace shoal::app
