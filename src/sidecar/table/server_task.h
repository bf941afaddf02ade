// Which task a server belongs to, and from when on it is known that none does.
#pragma once

#include "base/time.h"
#include "sidecar/policy/desired_state.h"
#include "sidecar/policy/options.h"
#include "sidecar/table/server_table.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// A sidecar that has just started does not know all tasks yet, so it leaves unclaimed servers alone for a while.
struct Startup {
  Instant started;
  Instant cluster_ready_at = kNever;  // When the cluster was joined.
  Instant keys_read_at = kNever;      // When all of etcd's keys had been read once.
  Instant claims_end_at = kNever;  // Tasks have answered, and then for a while no more that HAProxy had a server for.

  /// A task has proved itself. `was_awaited`: its server was there before.
  void on_claim(Instant now, bool was_awaited);
  /// From then on every member has had time to claim its server.
  [[nodiscard]] Instant members_known_at(const Options& options) const;
};

/// What goals follow from. The same for all HAProxies.
struct GoalInputs {
  const Options& options;
  const Registry& registry;
  const Startup& startup;
};

/// The task that claims the server; null if none does.
[[nodiscard]] const TaskRecord* task_of(const Server& server, const Registry& registry);

/// It was added for a key of etcd.
[[nodiscard]] bool has_name_of_a_key(const Server& server, const Registry& registry);

/// Where HAProxy sends the server's requests, or will once it has the server again. Its task may have moved since.
[[nodiscard]] Endpoint endpoint_of(const Server& server, const Registry& registry);

/// Returns the address at which the server is wanted: its task's, unless the floor keeps the server where it is.
[[nodiscard]] Endpoint wanted_endpoint(const Server& server, const Registry& registry);

/// The server's task does not claim it any more: notes since when, and whether that task has another server now.
void abandon(Instant now, Server& server, const Registry& registry);

}  // namespace shoal::sidecar
