// PageCheck carries out a task::PageTrial for one service: it asks the old and the new worker for the page of the
// service's route.
#pragma once

#include <optional>
#include <string>

#include "app/task/task_parts.h"
#include "app/worker/worker_probe.h"
#include "route/sample_request.h"
#include "task/page_trial.h"

namespace shoal::app {

class PageCheck {
 public:
  PageCheck(const TaskParts& task, std::size_t service);

  /// Call this before the new worker starts. `old` has the settings of the worker that serves.
  void begin(const config::Config& old);
  void on_new_worker_ready(bool does_old_run);
  /// Lets the new worker pass.
  void end();
  /// Call this several times a second during a renewal.
  void poll();

  [[nodiscard]] const task::PageTrial& trial() const { return trial_; }
  /// Says how the new worker has failed, in words that follow "it".
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  void on_probe(WorkerProbe::Result result, int status);
  void on_answer(task::PageTrial::Answer answer, const std::string& how);

  const TaskParts& task_;
  const std::size_t service_;
  task::PageTrial trial_;
  std::optional<route::SampleRequests> requests_;
  WorkerProbe probe_;
  task::PageTrial::Side asked_ = task::PageTrial::Side::kNone;
  std::string failure_;
};

}  // namespace shoal::app
