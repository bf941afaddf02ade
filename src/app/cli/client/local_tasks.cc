#include "app/cli/client/local_tasks.h"

#include <algorithm>

#include "admin/status.h"
#include "app/cli/client/shoal_choice.h"

namespace shoal::app {

std::vector<LocalTask> local_tasks(Client& client, const std::vector<admin::Server>& servers) {
  config::Loaded any_task;
  any_task.config.role = config::Role::kTask;
  std::vector<std::string> sockets = control_sockets_here(client.host, any_task);
  const std::string& named = client.loaded.config.control.socket;
  if (!named.empty() && std::find(sockets.begin(), sockets.end(), named) == sockets.end()) sockets.push_back(named);
  // The timeout must exceed the 500 ms for which a task may consult the sidecars before it responds. It is kept short
  // because one hung task makes us wait for the whole timeout.
  const auto statuses = client.ask_each<admin::Status>(sockets, request::kStatus.within(2s));
  std::vector<LocalTask> tasks;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    if (!statuses[i].ok() || !statuses[i].value().task) continue;
    const admin::Status& status = statuses[i].value();
    bool has_server = false;
    for (const admin::ServiceRow& service : status.task->services) {
      for (const admin::Server& server : servers) has_server = has_server || server.address == service.address;
    }
    tasks.push_back({status.name, sockets[i], client.host.process_at(sockets[i]), has_server});
  }
  return tasks;
}

}  // namespace shoal::app
