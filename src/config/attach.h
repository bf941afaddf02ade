// Parses and validates task.attach, with which a task announces an existing server instead of starting a worker.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/checks.h"
#include "config/config.h"

namespace shoal::config {

/// Parses "9000", ":9000", "10.0.0.5:9000" or "[::1]:9000". Returns an error message, or "" on success.
[[nodiscard]] std::string read_attach(std::string_view text, std::optional<Endpoint>& out);

/// Points the task's services at the attached server, and returns the problems found. The result always includes
/// warnings for settings that have no effect on an attached server, such as worker.restart. The caller must show such a
/// warning only if the user has set that setting.
/// REQUIRES: task.attach is set, and task.services has been filled in.
[[nodiscard]] std::vector<CheckProblem> settle_attach(Config& config);

}  // namespace shoal::config
