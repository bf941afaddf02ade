// Finds the `shoal task` process that owns a HAProxy server, and determines when a newly started sidecar beside HAProxy
// may conclude that a server has no owner. A task "claims" its server by announcing itself to the sidecar.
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
  Instant cluster_ready_at = kNever;  // The sidecar joined the gossip cluster at this time.
  Instant keys_read_at = kNever;      // The first full read of etcd's keys ended at this time.
  // Just after startup, live tasks claim their servers in quick succession. This is the time at which the sidecar stops
  // expecting more claims. The first claim sets it a few seconds ahead, and each further claim of a server that is
  // already in HAProxy postpones it, unless it has passed.
  Instant claims_end_at = kNever;

  /// Records that a task has confirmed that it is alive. `was_awaited` is true if HAProxy already had the task's
  /// server.
  void on_claim(Instant now, bool was_awaited);
  /// Returns the time by which every member has had a chance to claim its server, or kNever until the sidecar has
  /// joined the cluster.
  [[nodiscard]] Instant members_known_at(const Options& options) const;
};

/// Holds the inputs from which each server's desired state is computed. All HAProxies share them.
struct GoalInputs {
  const Options& options;
  const Registry& registry;
  const Startup& startup;
};

/// Returns the task that claims the server, or null if there is none.
[[nodiscard]] const TaskRecord* task_of(const Server& server, const Registry& registry);

/// Returns true if the server's name shows that it was added for a task registered in etcd.
[[nodiscard]] bool has_name_of_a_key(const Server& server, const Registry& registry);

/// Returns the address to which HAProxy sends the server's requests, or will send them once the server is restored. The
/// task itself may have moved to another address.
[[nodiscard]] Endpoint endpoint_of(const Server& server, const Registry& registry);

/// Returns the address that the server should have, which is normally the task's address. A server keeps its current
/// address if it stays in rotation only because its backend would otherwise have too few servers.
[[nodiscard]] Endpoint wanted_endpoint(const Server& server, const Registry& registry);

/// Records when the server's task stopped claiming it, and whether that task has a different server instead.
void abandon(Instant now, Server& server, const Registry& registry);

}  // namespace shoal::sidecar
