// task.attach: a server that shoal does not start.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/checks.h"
#include "config/config.h"

namespace shoal::config {

/// "9000", ":9000", "10.0.0.5:9000" or "[::1]:9000". Gives what is wrong, or nothing.
[[nodiscard]] std::string read_attach(std::string_view text, std::optional<Endpoint>& out);

/// Makes the task's services those of the attached server, and finds the settings that need a worker of shoal's own.
/// The caller reports a problem only where its setting was given. REQUIRES: task.attach is set, and task.services are
/// settled.
[[nodiscard]] std::vector<CheckProblem> settle_attach(Config& config);

}  // namespace shoal::config
