// Lets requests wait longer for a backend while one of its tasks is away for a planned renewal.
//
// packaging/hold.lua reads a deadline for each backend. That deadline lies only a few seconds ahead and is renewed, so
// the usual limit applies again by itself when the renewal ends or the sidecar dies.
#pragma once

#include "base/index_set.h"
#include "base/time.h"
#include "sidecar/runtime/process_variables.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class LongHolds {
 public:
  LongHolds(const Registry& registry, ProcessVariables& variables)
      : registry_(registry), variables_(variables), records_(registry.capacity()) {}

  void on_task_changed(const TaskRecord& task) {
    if (task.is_returning) records_.insert(task.index);
  }
  /// Adds the commands that are due to the next batch.
  void renew(Instant now);
  [[nodiscard]] Instant next_deadline() const { return records_.empty() || !variables_.exist() ? kNever : renew_at_; }

 private:
  const Registry& registry_;
  ProcessVariables& variables_;
  IndexSet records_;
  Instant renew_at_{};
};

}  // namespace shoal::sidecar
