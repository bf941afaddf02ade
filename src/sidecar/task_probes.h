// The connects that concern a task rather than one HAProxy's server: to its endpoint before a server is added, and to
// its gossip port when it does not answer.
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

  /// Connects to the record's endpoint, if that is due. Returns when to call again; kNever = not needed.
  [[nodiscard]] Instant verify(Instant now, TaskRecord& record);
  /// Tells a task that is gone from one that is cut off, if that is of any use.
  void probe_gossip_port(Instant now, const TaskRecord& record);

  // For connects of Connect::Before::kComing.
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
