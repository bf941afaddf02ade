// LongHolds extends the time for which HAProxy lets requests wait at an empty backend. It does so while a `shoal task`
// process is restarting its worker (the user's server) on purpose, or while a new task is starting to replace one that
// has just stopped.
//
// The waiting is done by packaging/hold.lua, which reads a deadline for each backend. The sidecar sets that deadline
// only a few seconds ahead and keeps advancing it. So the normal timeout returns automatically when the restart is over
// or the sidecar dies.
#pragma once

#include <cstdint>
#include <span>

#include "base/index_set.h"
#include "base/time.h"
#include "sidecar/runtime/process_variables.h"
#include "sidecar/runtime/shared.h"

namespace shoal::sidecar {

class LongHolds {
 public:
  LongHolds(const Shared& shared, ProcessVariables& variables)
      : shared_(shared), variables_(variables), records_(shared.registry.capacity()) {}

  void on_task_changed(const TaskRecord& task) {
    if (task.is_returning || task.stopped_at != kNever) records_.insert(task.index);
  }
  /// Queues the commands that advance the deadlines, if they are due.
  void renew(Instant now);
  [[nodiscard]] Instant next_deadline() const { return records_.empty() || !variables_.exist() ? kNever : renew_at_; }

 private:
  /// Returns true if a newly started task is starting a worker for the backend of `task`. `nodes` holds the Registry
  /// indexes of the newly started tasks.
  [[nodiscard]] bool has_successor(const TaskRecord& task, std::span<const std::uint32_t> nodes) const;

  const Shared& shared_;
  ProcessVariables& variables_;
  IndexSet records_;
  Instant renew_at_{};
};

}  // namespace shoal::sidecar
