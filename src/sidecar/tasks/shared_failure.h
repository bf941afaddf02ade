// Finds the tasks whose workers fail at the same time as most other workers in their backend. A `shoal task` process
// sees only the worker that it runs, and would otherwise blame that worker for each outage of a shared database.
#pragma once

#include <cstdint>
#include <vector>

#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// Describes the state of a worker, as its task reports it.
enum class WorkerState : std::uint8_t {
  // The record is not counted, because its task is starting, stopping, gone or drained, or because it is the etcd
  // record of a task that gossip also reports.
  kAbsent,
  kReady,
  kFailing,  // The worker is unhealthy or restarting.
};

[[nodiscard]] WorkerState worker_state_of(const Registry& registry, const TaskRecord& task);

/// Returns the record indices of the failing tasks in each backend where at least two workers, and more than half of
/// all workers, are failing. A backend's backup servers are counted as a separate group. The function allocates memory
/// only if some worker is failing.
[[nodiscard]] std::vector<std::uint32_t> find_shared_failures(const Registry& registry);

}  // namespace shoal::sidecar
