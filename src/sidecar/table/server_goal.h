// What is wanted of a server: what its task wants (desired_state.h), or what becomes of one that no task claims. Pure.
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

[[nodiscard]] Wanted goal_of(Instant now, const Server& server, const GoalInputs& inputs);

/// Since when the server waits for its task's confirmation; kNever = it does not. `task` is task_of(server).
[[nodiscard]] Instant lapsed_since(const Server& server, const TaskRecord* task);
inline constexpr std::string_view kUnconfirmedText = "its task does not answer, and its address may have been reused";

/// It was added for a key of etcd.
[[nodiscard]] bool has_name_of_a_key(const Server& server, const Registry& registry);

/// The goal of a server that stays in rotation although its task's goal is another.
[[nodiscard]] Wanted stay_in_rotation(const TaskRecord& task);

/// Another record stands for the same worker now, and its server is not in rotation yet: until then this one stays,
/// unless somebody else may have the endpoint by now.
[[nodiscard]] bool waits_for_successor(Instant now, const Server& server, const ServerTable& table,
                                       const Registry& registry);

/// Where HAProxy sends the server's requests, or will once it has the server again. Its task may have moved since.
[[nodiscard]] Endpoint endpoint_of(const Server& server, const Registry& registry);

/// The server's task does not claim it any more: notes since when, and whether that task has another server now.
void abandon(Instant now, Server& server, const Registry& registry);

}  // namespace shoal::sidecar
