// RouteJudge lets a sidecar (the shoal process beside HAProxy) that manages routes reject a task (an instance of the
// user's service) because of its routes, and add the state of those routes to the task's status.
#pragma once

#include "announce/messages.h"
#include "sidecar/tasks/task_record.h"

namespace shoal::sidecar {

/// Implementations must not modify the sidecar's Core from these methods.
class RouteJudge {
 public:
  /// Returns false to keep the task out of its backend. It is called when the task's record has changed, before any
  /// decision about its server. `is_allowed` is true if nothing else keeps the task out. `is_ready` is true if the task
  /// could take requests immediately.
  [[nodiscard]] virtual bool admits(const TaskRecord& record, bool is_allowed, bool is_ready) = 0;
  /// Returns true if the protection of an admitted task is not in force. It is called right after admits().
  [[nodiscard]] virtual bool withholds(const TaskRecord& /*record*/) { return false; }
  /// Adjusts the task's status (`standing`), so that the task is not reported as serving until its routes work.
  virtual void amend(const TaskRecord& record, announce::Standing& standing) const = 0;

 protected:
  ~RouteJudge() = default;
};

}  // namespace shoal::sidecar
