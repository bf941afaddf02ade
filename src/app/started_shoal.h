// Works out from /proc how another shoal process was started, for `shoal renew --reload PID`.
#pragma once

#include <sys/types.h>

#include <optional>

#include "app/cli/sidecar_reload.h"
#include "cli/command.h"

namespace shoal::app {

/// Returns the parsed command line of the process, or nothing if it is hidden or is no command line of shoal.
[[nodiscard]] std::optional<cli::Invocation> invocation_of(pid_t pid, cli::CommandTable commands);

/// Returns nothing unless the process is a task, a proxy or a sidecar.
[[nodiscard]] std::optional<StartedShoal> started_shoal(pid_t pid, cli::CommandTable commands);

}  // namespace shoal::app
