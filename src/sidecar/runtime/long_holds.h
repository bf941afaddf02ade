// Lets requests wait longer for a backend while one of its tasks is away for a planned renewal, or while a new
// task is starting in the place of one that has just stopped.
//
// packaging/hold.lua reads a deadline for each backend. That deadline lies only a few seconds ahead and is renewed, so
// the usual limit applies again by itself when the renewal ends or the sidecar dies.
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
  /// Adds the commands that are due to the next batch.
  void renew(Instant now);
  [[nodiscard]] Instant next_deadline() const { return records_.empty() || !variables_.exist() ? kNever : renew_at_; }

 private:
  /// Returns true if one of these nodes is starting for the task's backend.
  [[nodiscard]] bool has_successor(const TaskRecord& task, std::span<const std::uint32_t> nodes) const;

  const Shared& shared_;
  ProcessVariables& variables_;
  IndexSet records_;
  Instant renew_at_{};
};

}  // namespace shoal::sidecar
