// Finds the tasks whose workers fail together with most others of their backend. A task cannot see that by itself, and
// would take each outage of a shared database for a relapse of its own worker.
#pragma once

#include <cstdint>
#include <vector>

#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// What a task says of its worker.
enum class WorkerState : std::uint8_t {
  kAbsent,  // The task is starting, stopping, gone or drained, or another record stands for it.
  kReady,
  kFailing,  // The worker is unhealthy or restarting.
};

[[nodiscard]] WorkerState worker_state_of(const Registry& registry, const TaskRecord& task);

/// Returns the failing records of each backend in which more than half of the workers fail, and at least two. A
/// backend's backups are counted apart from its other tasks. This allocates only while a worker fails.
[[nodiscard]] std::vector<std::uint32_t> find_shared_failures(const Registry& registry);

}  // namespace shoal::sidecar
