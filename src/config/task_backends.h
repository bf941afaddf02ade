// The backends that a task joins, one after the other: each of them is announced, registered and shown by itself.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "config/backend_roles.h"
#include "config/config.h"

namespace shoal::config {

struct TaskBackend {
  std::size_t service = 0;  // Its place in Task::services.
  std::string pool;         // Empty: the sidecar's haproxy.backend.
  bool is_backup = false;
  route::Declaration routes{};  // A service's routes lead to its first backend.
};

/// The first is the one that every peer knows; the others need a sidecar that knows of several.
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
