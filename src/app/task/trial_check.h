// TrialCheck runs a service's health check against a replacement worker (a new process of the user's server), and
// retries until the check passes once. It gives up after the time that it would take to declare a serving worker
// unhealthy, but not before 1.5 s (task::Renewer::kTrial).
#pragma once

#include <string>

#include "app/worker/check_command.h"
#include "app/worker/worker_probe.h"
#include "task/renewer.h"

namespace shoal::app {

class TrialCheck {
 public:
  /// `context` describes the new worker, and must outlive this object.
  TrialCheck(reactor::Loop& loop, const config::Config& config, std::size_t service, CheckContext& context);

  /// `accepts` is false if the worker has not been seen to accept connections for this service. There is then nothing
  /// to check, so the check is skipped and result() is kPassed.
  void start(bool accepts);
  void stop();
  [[nodiscard]] task::Renewer::Check result() const { return result_; }
  /// Returns the reason why the last attempt failed.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  void try_once();
  void on_probe(WorkerProbe::Result result, int status);
  /// `failure` is empty if the attempt passed.
  void end_try(std::string failure);

  reactor::Loop& loop_;
  const config::Worker& settings_;
  const std::size_t service_;
  const config::Service& own_;
  const config::WorkerHealth how_;
  const config::Check& check_;
  const std::string& path_;
  CheckContext& context_;
  WorkerProbe probe_;
  CheckCommand command_;
  reactor::Timer pause_;
  reactor::Timer timeout_;
  Instant fails_at_{};
  task::Renewer::Check result_ = task::Renewer::Check::kPending;
  std::string failure_;
};

}  // namespace shoal::app
