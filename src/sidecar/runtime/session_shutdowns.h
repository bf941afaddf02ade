// `shutdown sessions server` for the servers of silent hosts (silent_hosts.h), in one HAProxy and its old processes.
#pragma once

#include "base/index_set.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/table/server_table.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class SessionShutdowns {
 public:
  SessionShutdowns(const ServerTable& table, const Registry& registry)
      : table_(table), registry_(registry), rows_(table.capacity()) {}

  /// False if no process of this HAProxy would retry the requests.
  bool request(const TaskRecord& task, haproxy::RuntimeSession& session);
  [[nodiscard]] bool is_wanted() const { return !rows_.empty(); }
  /// For those that are still silent and out of rotation. True if it added a command to the batch.
  bool add_commands(haproxy::RuntimeSession& session);

 private:
  const ServerTable& table_;
  const Registry& registry_;
  IndexSet rows_;
};

}  // namespace shoal::sidecar
