// What a task is to each of its backends: task.backup and health.any_of.
#pragma once

#include <string_view>
#include <vector>

#include "config/checks.h"
#include "config/config.h"

namespace shoal::config {

/// REQUIRES: the backend is one of the service's.
[[nodiscard]] bool is_backup_in(const Task& task, const Service& service, std::string_view backend);
/// The backend is among health.any_of.
[[nodiscard]] bool is_alternative(const Health& health, std::string_view backend);

[[nodiscard]] std::vector<CheckProblem> check_backend_roles(const Config& config);

}  // namespace shoal::config
