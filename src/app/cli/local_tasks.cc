#include "app/cli/local_tasks.h"

#include <algorithm>

#include "admin/status.h"
#include "app/cli/control_exchange.h"

namespace shoal::app {

std::vector<LocalTask> local_tasks(const config::Loaded& loaded, const std::vector<admin::Server>& servers) {
  config::Loaded any_task;
  any_task.config.role = config::Role::kTask;
  std::vector<std::string> sockets = control_sockets_here(any_task);
  const std::string& named = loaded.config.control.socket;
  if (!named.empty() && std::find(sockets.begin(), sockets.end(), named) == sockets.end()) sockets.push_back(named);
  // The timeout must exceed the 500 ms for which a task may consult the sidecars before it responds. It is kept short
  // because one hung task makes us wait for the whole timeout.
  const std::vector<Result<std::string>> bodies = ask_each_for(sockets, "/v1/status", 2s);
  std::vector<LocalTask> tasks;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    admin::Status status;
    if (!bodies[i].ok() || !admin::from_json(bodies[i].value(), status) || !status.task) continue;
    bool has_server = false;
    for (const admin::ServiceRow& service : status.task->services) {
      for (const admin::Server& server : servers) has_server = has_server || server.address == service.address;
    }
    tasks.push_back({status.name, sockets[i], process_at(sockets[i]), has_server});
  }
  return tasks;
}

}  // namespace shoal::app
