// Runs `shoal renew --reload PID`, the reload command for service managers such as systemd. The `shoal task` process is
// found by its pid rather than from the settings, because the settings file may have changed since the task started, or
// the task may have been configured with flags.
#pragma once

#include <sys/types.h>

#include <functional>

#include "app/cli/renew_driver.h"
#include "config/load.h"

namespace shoal::app {

/// Falls back to sending SIGHUP if the task has no control socket, but refuses if the task would forward the signal to
/// the user's server and probably kill it.
///
/// `configured` returns the task's settings. It is called only for that fallback, and if /proc hides the task's
/// sockets, as it does for a task that has a token.
[[nodiscard]] cli::Outcome run_reload(Client& client, const RenewRun& run, pid_t pid,
                                      const std::function<config::Loaded()>& configured);

}  // namespace shoal::app
