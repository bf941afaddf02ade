// Interprets and validates task.backup and health.any_of, which determine the role of a task (an instance of the user's
// server) in each of its backends.
#pragma once

#include <string_view>
#include <vector>

#include "config/checks.h"
#include "config/config.h"

namespace shoal::config {

/// REQUIRES: `backend` is in `service.backends`.
[[nodiscard]] bool is_backup_in(const Task& task, const Service& service, std::string_view backend);
/// Returns true if health.any_of lists the backend. Passing HAProxy's health check in one of the listed backends is
/// enough for a task, as with "primary" and "replica".
[[nodiscard]] bool is_alternative(const Health& health, std::string_view backend);

[[nodiscard]] std::vector<CheckProblem> check_backend_roles(const Config& config);

}  // namespace shoal::config
