// TaskProbes makes the sidecar's test connections that are needed once per `shoal task` process, however many HAProxies
// there are. It connects to the service's port before the task's server is added, and to the gossip port when the task
// stops responding.
#pragma once

#include "base/rng.h"
#include "base/time.h"
#include "sidecar/policy/desired_state.h"
#include "sidecar/tasks/connects.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class TaskProbes {
 public:
  TaskProbes(Registry& registry, const Policy& policy, Connects& connects, Rng rng)
      : registry_(registry), policy_(policy), connects_(connects), rng_(rng) {}

  /// Connects to the task's service port if a probe is due. Returns when to call again, or kNever if no call is needed.
  [[nodiscard]] Instant verify(Instant now, TaskRecord& record);
  /// If the task is unresponsive, connects to its gossip port to learn whether it has exited (the connection is
  /// refused) or is only unreachable. Does nothing if the result would not affect its server.
  void probe_gossip_port(Instant now, const TaskRecord& record);

  // These three methods handle the test connections that this class has requested. waits() returns true if the result
  // of `connect` is still needed.
  [[nodiscard]] static bool is_to_gossip_port(Connects::Asker asker) { return asker.proxy != 0; }
  [[nodiscard]] bool waits(Instant now, const Connect& connect, Connects::Asker asker) const;
  void on_result(Instant now, Connects::Asker asker, ConnectResult result);

 private:
  [[nodiscard]] bool is_unheard(Instant now, const TaskRecord& node) const;

  Registry& registry_;
  const Policy& policy_;
  Connects& connects_;
  Rng rng_;
};

}  // namespace shoal::sidecar
