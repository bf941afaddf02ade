// EtcdTasks finds this host's tasks that use etcd without gossip, for `shoal drain`, `maint` and `ready`. No member can
// relay a command to such a task, so the command must use the task's own control socket.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/status.h"
#include "app/cli/client/client.h"
#include "app/cli/client/local_tasks.h"

namespace shoal::app {

class EtcdTasks {
 public:
  /// Asks the tasks, unless the client's shoal does not use etcd. Do this before fetching the sidecars' server lists,
  /// so that the lists have every task that reports a key.
  explicit EtcdTasks(Client& client);

  /// Adds the tasks to the members of `cluster`. It drops those of other clusters, unless `names` has them.
  void join(cli::ClusterSnapshot& cluster, const std::vector<std::string>& names);
  /// Returns the task's control socket, or an empty string if it is not one of these tasks.
  [[nodiscard]] std::string socket_of(std::string_view name) const;
  [[nodiscard]] std::vector<LocalTask> processes() const;

 private:
  struct Task {
    LocalTask process;
    admin::Member member;
    admin::TaskStatus status;
  };

  std::string prefix_;  // The keys of the client's cluster begin with this.
  std::vector<Task> tasks_;
};

/// Returns true if `task`, which uses etcd without gossip, belongs to the cluster that `member` has described.
[[nodiscard]] bool is_in_etcd_cluster(Client& task, Client& member, const cli::ClusterSnapshot& cluster);

/// Works like Client::connect(), but also accepts a host with several shoals that all use one etcd prefix without
/// gossip. Any of them can ask the sidecars. Returns the client to use, or nullopt after setting `failure`.
[[nodiscard]] std::optional<Client> connect_to_steer(Client& client, std::string_view task, cli::Outcome& failure);

}  // namespace shoal::app
