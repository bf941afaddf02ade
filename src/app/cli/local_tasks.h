// Finds the tasks on this host by their control sockets. Without gossip that is the only way to reach a task, and it is
// the only way to see when its process has exited.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "admin/servers.h"
#include "config/load.h"

namespace shoal::app {

struct LocalTask {
  std::string name;
  std::string socket;
  pid_t pid = 0;  // This is 0 for a task in another container.
  /// One of the given servers has the task's address, so the task is not a namesake in another cluster.
  bool has_server = false;
};

/// Returns the tasks with a control socket in a default place, or in the place that the settings name.
[[nodiscard]] std::vector<LocalTask> local_tasks(const config::Loaded& loaded,
                                                 const std::vector<admin::Server>& servers);

}  // namespace shoal::app
