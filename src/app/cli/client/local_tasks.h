// Finds the `shoal task` processes on this host through their control sockets. Without gossip, the socket is the only
// way to reach a task. It also provides the task's pid, which is needed to detect that the process has exited.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "admin/servers.h"
#include "app/cli/client/client.h"

namespace shoal::app {

struct LocalTask {
  std::string name;
  std::string socket;
  pid_t pid = 0;  // This is 0 for a task in another container.
  /// This is true if the task's address appears in the `servers` passed to local_tasks(). It rules out a task of the
  /// same name in another cluster.
  bool has_server = false;
};

/// Returns the tasks whose control socket is in a default location or is named in the settings.
[[nodiscard]] std::vector<LocalTask> local_tasks(Client& client, const std::vector<admin::Server>& servers);

}  // namespace shoal::app
