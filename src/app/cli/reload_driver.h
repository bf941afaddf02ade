// Runs `shoal renew --reload PID` for a service manager. It reads no settings, because the file may have changed since
// the task started, and a unit may give the task flags instead.
#pragma once

#include <sys/types.h>

#include "app/cli/renew_driver.h"

namespace shoal::app {

/// A task that cannot be asked, because it is too old or has no control socket, gets SIGHUP.
[[nodiscard]] cli::Outcome run_reload(const RenewRun& run, pid_t pid);

}  // namespace shoal::app
