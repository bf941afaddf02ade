// Starts the role that the settings name: a task, a sidecar, or the parent of a sidecar and its HAProxy.
#pragma once

#include "app/command_context.h"
#include "config/load.h"

namespace shoal::app {

/// Returns the exit code when the role has ended. With `replaces`, a proxy takes over from the one that runs.
[[nodiscard]] int run_role(CommandContext& context, bool replaces);

/// Prints the haproxy.cfg that `shoal proxy` would run with, and returns the exit code.
[[nodiscard]] int print_proxy_config(config::Loaded loaded);

}  // namespace shoal::app
