// TaskRenewal replaces the worker (the user's server, a child process of `shoal task`) with a new one (a "renewal") by
// running task::Renewer on the event loop. It collects the renewer's inputs, checks the new worker's health, and
// explains failures. Successive workers are identified by generation numbers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "app/task/move_guard.h"
#include "app/task/page_check.h"
#include "app/task/sidecar_poll.h"
#include "app/task/state_watch.h"
#include "app/task/task_drain.h"
#include "app/task/task_parts.h"
#include "app/task/trial_check.h"
#include "app/task/worker_settings.h"
#include "change/port_witness.h"
#include "change/probation_watch.h"
#include "etcd/roll_call.h"
#include "status/task/worker_advice.h"
#include "task/renewer.h"

namespace shoal::app {

class TaskRenewal final : public change::Task {
 public:
  /// `on_due` is called periodically during a renewal. It must call step(), and execute the actions that step() puts in
  /// `out`.
  TaskRenewal(const TaskParts& task, TaskDrain& drain, SidecarPoll::Cluster cluster, const WorkerSettings& settings,
              StateWatch& state, std::function<void()> on_due);

  [[nodiscard]] Instant now() const override { return task_.loop.now(); }
  [[nodiscard]] std::string_view name() const override { return gossip_.name(); }
  [[nodiscard]] std::vector<std::uint32_t> ports() const override;
  [[nodiscard]] task::RenewalWay allowed_way() const override { return task_.services.renewal_way(); }
  [[nodiscard]] bool has_serving_socket(std::uint32_t generation) const override;

  [[nodiscard]] task::Renewer& renewer() { return renewer_; }
  void step(task::SupervisorOutbox& out);
  void on_sighup(task::SupervisorOutbox& out);
  /// Call this before a request to the renewer that comes from SIGHUP.
  void note_sighup();
  /// Call this before a service manager's reload requests a renewal. Such a reload may reach many tasks at once.
  void on_reload() { may_have_company_ = true; }
  /// Call this before the renewal of a reload that has brought a new `allow`.
  void on_new_allow() { probation_.on_new_allow(); }
  /// Finds out whether the serving worker must be stopped first because of its state.
  void look_at_state();
  /// Takes back a request for a renewal, and returns true, if that renewal has not begun.
  [[nodiscard]] bool withdraw(std::uint32_t ticket);
  /// Goes back to the old worker if that is possible. A command asks for this when another task has failed.
  void undo(std::uint32_t ticket, task::SupervisorOutbox& out);
  /// Call this when worker.health starts to fail. Returns true if that has ended a renewal and needs no other reaction.
  [[nodiscard]] bool on_unhealthy(task::SupervisorOutbox& out);
  void on_worker_ready(std::uint32_t generation, task::SupervisorOutbox& out);
  /// Releases the exited worker's ports. If an HAProxy may still send requests to them, they stay reserved instead, so
  /// that no other program receives those requests.
  void on_worker_gone(std::uint32_t generation);
  /// Call this after passing any event to the supervisor, and before executing the actions in `out`.
  void follow(const task::SupervisorOutbox& out);

  /// Returns details of why a renewal has just failed, beyond the fault code in `outcome`.
  [[nodiscard]] status::WorkerTrouble trouble_of(const task::RenewalProgress& outcome) const;
  /// Says why the probation stands still, or returns an empty string.
  [[nodiscard]] std::string probation_obstacle() const;
  [[nodiscard]] const change::PortWitness& witness() const { return witness_; }
  [[nodiscard]] const change::ProbationWatch& probation() const { return probation_; }
  /// Returns true if a renewal would stop the worker first, and some HAProxy cannot let requests wait meanwhile.
  [[nodiscard]] bool lacks_hold() const;
  /// Returns true if a renewal would start the new worker on another port, and the two cannot share a socket instead.
  [[nodiscard]] bool needs_new_port() const;
  /// Returns true if this generation is the new worker of a renewal in progress.
  [[nodiscard]] bool is_new(std::uint32_t generation) const {
    return generation == renewer_.current_ticket() || generation == task_.supervisor.newcomer();
  }
  /// Says why the last renewal has stopped the old worker first although two could run, or returns an empty string.
  [[nodiscard]] std::string remark() const;
  /// Returns how much of task.warm_up the serving worker of a renewal has yet to run.
  [[nodiscard]] Duration warm_up_left() const;
  /// Returns the supervisor state to show in health and status reports. While a renewal stops the old worker, kEnding
  /// is shown as kChanging, so that the planned stop does not look like a crash.
  [[nodiscard]] task::Supervisor::State shown_state() const;

 private:
  void poll_sidecars();
  /// Returns false while the renewal must wait for the old worker's page.
  [[nodiscard]] bool poll_pages();
  /// Returns the check that has failed, or else one that is pending, or null.
  [[nodiscard]] const PageCheck* open_page() const;
  [[nodiscard]] bool needs_sidecars() const;
  [[nodiscard]] task::RenewalWay way() const;
  /// Returns true if a renewal is about to start the new worker on a different port, and must first ask the sidecars
  /// (the shoal processes beside HAProxy) that use etcd whether they support that.
  [[nodiscard]] bool needs_roll_call() const;
  /// Returns true if the task knows sidecars by gossip, and none through etcd.
  [[nodiscard]] bool has_only_gossip_sidecars() const;
  /// Returns the first of the new worker's health checks that is pending or has failed, or null if all have passed.
  [[nodiscard]] const TrialCheck* open_check() const;
  [[nodiscard]] bool has_unhealthy_service() const;
  [[nodiscard]] announce::MoveProgress move_progress() const;
  [[nodiscard]] bool is_former_port_idle(announce::MoveStage stage);

  const TaskParts& task_;
  const GossipDriver& gossip_;
  TaskDrain& drain_;
  const WorkerSettings& settings_;
  StateWatch& state_;
  task::Renewer renewer_;
  SidecarPoll sidecars_;
  change::ProbationWatch probation_;
  change::PortWitness witness_;
  bool is_probation_held_ = false;
  bool may_have_company_ = false;  // See ProbationWatch::poll.
  bool keeps_port_ = false;        // True if SIGHUP has asked for a renewal on the same socket.
  Instant serves_since_{};         // The new worker has had all of the task's requests since this time.
  std::string health_fault_;       // This says why worker.health failed during the probation.
  etcd::RollCall roll_call_;
  MoveGuard move_guard_{task_.haproxies};
  reactor::Timer timer_;
  std::vector<std::unique_ptr<TrialCheck>> checks_;  // This holds one health check per service, created on first use.
  std::vector<std::unique_ptr<PageCheck>> pages_;    // This does the same for the routes' pages.
  std::string state_file_;          // The old worker is stopped first because of this file, unless it is empty.
  std::uint32_t pages_ticket_ = 0;  // `pages_` belong to this renewal.
  std::uint32_t newest_served_ = 0;
  std::uint32_t on_trial_ = 0;
  std::string move_obstacle_;
  Instant former_busy_at_{};
  std::vector<std::uint32_t> kept_ports_;  // This lists the generations that have exited but whose ports stay reserved.
};

}  // namespace shoal::app
