// Runs `shoal renew --reload PID` for a proxy, a sidecar, or the parent of a supervised HAProxy. It sends SIGHUP, and
// then reads the result from the sidecar's admin::ReloadReport.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "app/cli/client/client.h"
#include "base/variables.h"

namespace shoal::app {

/// StartedShoal describes a running shoal by its command line.
struct StartedShoal {
  pid_t pid = 0;
  std::optional<config::Role> role;  // This is empty if only the settings name the role.
  /// Loads the settings that the process would have with these variables, if it started now.
  std::function<config::Loaded(Variables)> load;
};

/// Returns the variables with which the process has started, or none if /proc hides them.
[[nodiscard]] std::vector<std::string> environment_of(pid_t pid);

/// Returns nothing, and changes nothing, if the process is a task. `own` is this command's environment. A `timeout`
/// of zero stands for the default.
[[nodiscard]] std::optional<cli::Outcome> reload_sidecar(Client& client, const StartedShoal& shoal, Variables own,
                                                         Duration timeout);

}  // namespace shoal::app
