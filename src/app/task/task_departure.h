// Takes the task out of rotation when the supervisor says so, and runs task::LastResort during the drain that follows.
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

  /// Carries out task::Withdraw or task::Depart.
  void begin(Duration timeout, bool is_stop);
  /// Call this after each input to the supervisor, before its effects are carried out.
  void follow();
  /// A task that an operator has taken out does not return.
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
