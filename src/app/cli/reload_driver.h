// Runs `shoal renew --reload PID`, the reload command for service managers such as systemd. The `shoal task` process is
// found by its pid rather than from the settings, because the settings file may have changed since the task started, or
// the task may have been configured with flags.
#pragma once

#include <sys/types.h>

#include <functional>

#include "app/cli/renew_driver.h"
#include "config/config.h"

namespace shoal::app {

/// Falls back to sending SIGHUP if the task has no control socket or is too old for `shoal renew`, but refuses if the
/// task would forward the signal to the user's server and probably kill it.
///
/// /proc hides the sockets of a task that has a token. Only in such a case is `configured` called, which returns the
/// control socket that the task's settings name.
[[nodiscard]] cli::Outcome run_reload(Client& client, const RenewRun& run, pid_t pid,
                                      const std::function<config::Control()>& configured);

}  // namespace shoal::app
