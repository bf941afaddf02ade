// Runs task::Renewer on the event loop: gathers its facts, checks the new worker's health, and explains failures.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "app/task/task_drain.h"
#include "app/task/task_parts.h"
#include "app/task/trial_check.h"
#include "diagnosis/worker_advice.h"
#include "etcd/roll_call.h"
#include "task/renewer.h"

namespace shoal::app {

class TaskRenewal {
 public:
  /// `on_due` has to call `step` as an input to the supervisor.
  TaskRenewal(const TaskParts& task, TaskDrain& drain, std::function<void()> on_due);

  [[nodiscard]] task::Renewer& renewer() { return renewer_; }
  void step(task::SupervisorOutbox& out);
  void on_sighup(task::SupervisorOutbox& out);
  void on_worker_ready(std::uint32_t generation, task::SupervisorOutbox& out);
  /// Gives up the generation's ports, unless a HAProxy may still send requests there.
  void on_worker_gone(std::uint32_t generation);
  /// Call this after each input to the supervisor, before its effects are carried out.
  void follow(const task::SupervisorOutbox& out);

  /// Returns what else is known about a renewal that has just failed.
  [[nodiscard]] diagnosis::WorkerTrouble trouble_of(const task::RenewalProgress& outcome) const;
  /// Returns the supervisor's state for health and status, to which a planned stop of the worker is no crash.
  [[nodiscard]] task::Supervisor::State shown_state() const;

 private:
  [[nodiscard]] task::RenewalWay way() const;
  /// Returns true if a renewal is about to begin, and its way depends on the readers of etcd.
  [[nodiscard]] bool needs_roll_call() const;
  /// Returns true if the task knows sidecars by gossip, and none through etcd.
  [[nodiscard]] bool has_only_gossip_sidecars() const;
  /// Returns the check of the first service that has not passed, or null.
  [[nodiscard]] const TrialCheck* open_check() const;
  [[nodiscard]] announce::MoveProgress move_progress() const;
  [[nodiscard]] bool is_former_port_idle(announce::MoveStage stage);

  const TaskParts& task_;
  TaskDrain& drain_;
  task::Renewer renewer_;
  etcd::RollCall roll_call_;
  reactor::Timer timer_;
  std::vector<std::unique_ptr<TrialCheck>> checks_;  // The first trial makes one for each service.
  std::uint32_t newest_served_ = 0;
  std::uint32_t on_trial_ = 0;
  std::string move_obstacle_;
  Instant former_busy_at_{};
  std::vector<std::uint32_t> kept_ports_;  // These generations have ended, and their ports stay reserved.
};

}  // namespace shoal::app
