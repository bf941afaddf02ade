// A task's health, status and servers at one moment, made from its own condition and its sidecars' answers.
#pragma once

#include <vector>

#include "admin/blockers.h"
#include "admin/health.h"
#include "admin/servers.h"
#include "admin/status.h"
#include "announce/announcer_set.h"
#include "status/task_condition.h"

namespace shoal::status {

/// A report borrows everything, and is made again for each question. Answers from before `since` count as missing.
struct TaskReport {
  const announce::AnnouncerSet& sidecars;
  const admin::TaskHealth& latch;
  TaskCondition own;

  /// Returns false for a task that uses etcd and knows no sidecar, because nobody tells it about HAProxies.
  [[nodiscard]] bool counts_proxies() const;
  [[nodiscard]] bool is_out_by_hand() const;
  [[nodiscard]] admin::Blockers blockers() const;
  [[nodiscard]] admin::Health health() const;
  [[nodiscard]] admin::Health ready(Instant since) const;
  /// `task` describes the worker and the services. This adds the rest, and stores it in `out`.
  void fill(Instant now, Instant since, admin::TaskStatus task, admin::Status& out) const;
  /// Returns one row for each backend and sidecar.
  [[nodiscard]] std::vector<admin::Server> servers(const admin::TaskStatus& task) const;
};

/// Lets `latch` note whether the task is fully in rotation now. This allocates nothing.
void observe_rotation(const announce::AnnouncerSet& sidecars, const TaskCondition& own, admin::TaskHealth& latch);

}  // namespace shoal::status
