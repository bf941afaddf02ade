// Runs this process in its configured role: a task (which runs the user's server), a sidecar (which updates HAProxy's
// servers), or the parent process of a sidecar and its HAProxy.
#pragma once

#include "app/command_context.h"
#include "config/load.h"

namespace shoal::app {

/// Runs until shutdown, and returns the exit code. If `replaces` is true (`shoal proxy --replace`), this process takes
/// over HAProxy from a running `shoal proxy`.
[[nodiscard]] int run_role(CommandContext& context, bool replaces);

/// Prints the haproxy.cfg that `shoal proxy` would run with, and returns the exit code.
[[nodiscard]] int print_proxy_config(config::Loaded loaded);

}  // namespace shoal::app
