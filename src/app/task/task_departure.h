// TaskDeparture takes the task out of rotation when task::Supervisor requests it. During the drain that follows, it
// runs task::LastResort, which puts the task back into rotation if its backend has no other server.
#pragma once

#include <optional>

#include "app/task/task_drain.h"
#include "app/task/task_statements.h"
#include "task/last_resort.h"
#include "task/long_requests.h"

namespace shoal::app {

class TaskDeparture {
 public:
  TaskDeparture(const TaskParts& task, TaskStatements& statements, TaskDrain& drain);

  /// Takes the task out of rotation, permanently if `is_stop` (task::Depart) and otherwise temporarily
  /// (task::Withdraw).
  void begin(Duration timeout, bool is_stop);
  /// Call this after passing any event to the supervisor, and before executing the actions that the supervisor emits.
  void follow();
  /// Pass true while an operator has taken the task out of rotation. The task is then not put back as a last resort.
  void set_held_out(bool is_held_out) { is_held_out_ = is_held_out; }

 private:
  using Statement = task::LastResort::Statement;

  [[nodiscard]] bool may_return();
  [[nodiscard]] bool worker_answers() const;
  void poll();
  void say(Statement statement);

  const TaskParts& task_;
  TaskStatements& statements_;
  TaskDrain& drain_;
  reactor::Timer timer_;
  task::LastResort last_resort_;
  task::LongRequests long_requests_;
  Duration timeout_{};
  bool is_stop_ = false;
  bool is_held_out_ = false;
};

}  // namespace shoal::app
