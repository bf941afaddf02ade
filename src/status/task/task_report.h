// TaskReport computes the health, status and server list of a `shoal task` process from its own state and from the
// responses of the sidecars, which run beside HAProxy.
#pragma once

#include <vector>

#include "admin/blockers.h"
#include "admin/health.h"
#include "admin/servers.h"
#include "admin/status.h"
#include "announce/announcer_set.h"
#include "status/task/task_condition.h"

namespace shoal::status {

/// A TaskReport refers to data that it does not own, so callers create a new report for each query. Methods with a
/// `since` parameter ignore sidecar responses received before that time.
struct TaskReport {
  const announce::AnnouncerSet& sidecars;
  const admin::TaskHealth& latch;
  TaskCondition own;

  /// Returns true if the task can know how many HAProxies have it in rotation. Only sidecars report that number, so the
  /// result is false for a task that uses etcd and knows no sidecar.
  [[nodiscard]] bool counts_proxies() const;
  [[nodiscard]] bool is_out_by_hand() const;
  [[nodiscard]] admin::Blockers blockers() const;
  [[nodiscard]] admin::Health health() const;
  [[nodiscard]] admin::Health ready(Instant since) const;
  /// Completes `task`, in which the caller has described the worker (the user's server process) and the services, and
  /// stores it in `out` together with the task's health.
  void fill(Instant now, Instant since, admin::TaskStatus task, admin::Status& out) const;
  /// Returns one row for each backend and sidecar.
  [[nodiscard]] std::vector<admin::Server> servers(const admin::TaskStatus& task) const;
};

/// Updates `latch`, which remembers for `health()` whether the task has ever been ready and in rotation in the required
/// number of HAProxies. Does not allocate memory.
void observe_rotation(const announce::AnnouncerSet& sidecars, const TaskCondition& own, admin::TaskHealth& latch);

}  // namespace shoal::status
