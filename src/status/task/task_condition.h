// TaskCondition holds what a `shoal task` process knows about itself and its worker (the user's server) without
// querying a sidecar (the shoal process beside HAProxy).
#pragma once

#include <cstdint>
#include <string_view>

#include "admin/health.h"
#include "admin/states.h"
#include "task/supervisor.h"

namespace shoal::status {

/// The task rebuilds this struct in every iteration of the event loop, so building it must not allocate. The string
/// views are valid until the next iteration.
struct TaskCondition {
  admin::WorkerPhase worker = admin::WorkerPhase::kNone;
  bool stopping = false;  // True if the task has been asked to stop.
  admin::Registered registered = admin::Registered::kUnasked;
  std::string_view etcd_trouble{};
  std::string_view worker_fault{};  // This says why the worker is unhealthy or not ready, if that is known.
  std::string_view worker_fix{};    // This says how to bring back a worker that is stopped or absent.
  bool has_wish = false;            // True if an operator has run `shoal drain` or `shoal maint`.
  std::uint64_t drains_cut = 0;
  std::uint64_t requests_cut = 0;
  std::string_view name{};        // The cluster knows the task by this name.
  bool runs_before = false;       // True while the command worker.before runs.
  bool has_earlier_keys = false;  // True if etcd still has all keys of the task, though perhaps with earlier values.
  // True if the last failed renewal had a ready worker, which only did not get into rotation.
  bool was_renewal_kept_out = false;
  bool fails_untried = false;  // True if the task fails requests that its peers serve, and has never served well.
  bool is_refused = false;     // True if a sidecar refuses the task's key in etcd, and none has ever served it.
  bool is_portless = false;    // True if task.listen is "off".
};

[[nodiscard]] admin::TaskState task_state_of(task::Supervisor::State state);

/// `runs` is true if any process of the worker is running.
[[nodiscard]] admin::WorkerPhase worker_phase_of(task::Supervisor::State state, bool runs);

}  // namespace shoal::status
