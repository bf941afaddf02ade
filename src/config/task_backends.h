// Lists the backends that a task (a `shoal task` process) joins. Each of its services is one port of the user's server,
// and may join several backends. The task announces and reports each backend separately.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "config/backend_roles.h"
#include "config/config.h"

namespace shoal::config {

struct TaskBackend {
  std::size_t service = 0;  // This is an index into Task::services.
  std::string pool;         // This is the backend's name, or empty for the sidecar's default backend.
  bool is_backup = false;
  route::Declaration routes{};  // Only the first backend of a service has the service's routes.
  friend bool operator==(const TaskBackend&, const TaskBackend&) = default;
};

/// Returns the task's backends. Older sidecars support only one backend per task, and see only the first entry.
[[nodiscard]] inline std::vector<TaskBackend> backends_of(const Task& task) {
  std::vector<TaskBackend> out;
  for (std::size_t i = 0; i < task.services.size(); ++i) {
    const Service& service = task.services[i];
    for (const std::string& pool : service.backends) {
      out.push_back({i, pool, is_backup_in(task, service, pool)});
      if (pool == service.backends.front()) out.back().routes = service.declaration();
    }
  }
  return out;
}

}  // namespace shoal::config
