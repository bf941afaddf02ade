// Renewer carries out the renewals that an operator requests, and remembers their outcomes. A renewal replaces the
// worker (the user's server, a child of this `shoal task` process) with a new process. The Supervisor owns the
// processes, and Renewer tells it when to take each step:
//
//   Starting   The new worker starts alongside the old worker. In a stop-first renewal, it starts after the old
//              worker has exited.
//   Trial      The new worker must stay alive for kTrial, pass worker.health, and serve its route's page
//   (page_trial.h).
//              In a stop-first renewal, it already serves requests during this step.
//   Moving     If the new worker has its own port, the task announces that port and keeps the old worker as a fallback.
//   Sharing    If both workers share a listening socket, they both serve for the probation (worker.probation).
//   Changing   The task then drains the old worker from the shared socket.
//   Probation  The new worker serves alone. If it dies, turns unhealthy or fails its requests, the renewal fails, and
//              the fallback takes over again if there is one.
//
// Sharing and Probation last longer while some HAProxy cannot be seen (probation_clock.h).
//
// Each worker has a sequence number, called its generation. A renewal request is satisfied by the next worker that
// starts, even after a crash, because any new worker runs the updated program. So that worker's generation serves as
// the request's id, or "ticket".
#pragma once

#include <cstdint>
#include <optional>

#include "base/containers.h"
#include "task/probation_clock.h"
#include "task/renewal_progress.h"
#include "task/supervisor.h"

namespace shoal::task {

class Renewer final {
 public:
  /// A program that opens its port and then fails to reach its database has usually exited within this time. A longer
  /// trial would catch more failures, but would delay every renewal.
  static constexpr Duration kTrial = 1500ms;
  /// Even without a probation, the old worker is kept for this long after HAProxy has switched ports, in case the new
  /// worker crashes on its first requests.
  static constexpr Duration kStandBy = 1s;
  /// On a shared socket, HAProxy may send all requests over its open connections to the old worker. So the new worker
  /// is watched for this long again once it is alone. That is time for several readings of HAProxy's counters.
  static constexpr Duration kAloneAfterSharing = 3s;
  /// The renewal fails if some HAProxy has not switched to the new port within this time. With a much shorter limit, a
  /// slow HAProxy reload or a sidecar's restart would fail a good renewal.
  static constexpr Duration kMoveMost = 30s;

  enum class Check : std::uint8_t { kPending, kPassed, kFailed };
  struct Facts {
    RenewalWay way = RenewalWay::kSameSocket;  // This is how the serving worker could be renewed now.
    Check health = Check::kPassed;             // Tells whether the worker on trial has passed worker.health.
    Check page = Check::kPassed;               // Tells whether that worker serves the page of its route.
    Check move = Check::kPassed;               // Tells whether every HAProxy has switched to the announced port.
    bool is_former_port_idle = false;  // True if no request is in flight on the port that the HAProxies used before.
    bool holds_requests = false;       // True if every HAProxy lets requests wait while their backend is empty.
    bool fails_requests = false;       // True if the sidecars have seen the new worker fail.
    bool is_in_doubt = false;          // True if what they have seen points against it, without deciding.
    bool is_former_needed = false;     // True if some HAProxy may have no other worker than the rejected one.
    Sight sight{};
  };

  explicit Renewer(Supervisor& supervisor, Duration probation = {}) : supervisor_(supervisor), probation_(probation) {}
  /// REQUIRES: the length changes only while no new worker is being judged.
  void set_probation(Duration probation) { probation_ = probation; }

  /// Requests a renewal and returns its ticket. The renewal begins in a later call of `step`.
  [[nodiscard]] std::uint32_t request();
  /// Takes back one request, and returns true, if its renewal has not touched the serving worker yet. The renewal still
  /// takes place if another request has got the same ticket. Otherwise the ticket has no outcome, and is issued again.
  [[nodiscard]] bool withdraw(std::uint32_t ticket);
  [[nodiscard]] RenewalProgress progress(std::uint32_t ticket) const;
  /// Goes back to the old worker. Does nothing unless that renewal is in progress and the old worker can still serve.
  void undo(Instant now, std::uint32_t ticket, SupervisorOutbox& out);
  /// Call this when worker.health starts to fail. Returns true if the renewer has blamed the new worker and gone back
  /// to the old one, in which case the Supervisor must not be told.
  [[nodiscard]] bool on_unhealthy(Instant now, SupervisorOutbox& out);
  /// Returns the next finished renewal that this method has not returned before, if there is one.
  [[nodiscard]] std::optional<RenewalProgress> take_outcome();

  // Call the next three methods instead of the Supervisor's methods of the same names.
  /// `has_own_port` is true if the ready worker listens on a different port than the worker that currently serves.
  void on_worker_ready(Instant now, std::uint32_t generation, bool has_own_port, SupervisorOutbox& out);
  void on_worker_failed(Instant now, std::uint32_t generation, std::int32_t exit_code, SupervisorOutbox& out);
  void on_worker_exit(Instant now, std::uint32_t generation, WorkerExit exit, SupervisorOutbox& out);
  /// Call this with the actions that the Supervisor produces for each event, before those actions are carried out.
  void observe(const SupervisorOutbox& out);
  /// Takes the next step if it is due. Call this several times a second while is_busy().
  void step(Instant now, const Facts& facts, SupervisorOutbox& out);

  /// Returns true if a renewal has been requested, and its worker has yet to be started.
  [[nodiscard]] bool is_wanted() const { return requests_ > 0; }
  [[nodiscard]] bool is_renewing() const { return is_wanted() || step_ != Step::kNone; }
  [[nodiscard]] bool is_busy() const { return is_renewing() || supervisor_.former() != 0; }
  /// Returns the ticket of the renewal that is in progress or is about to begin, or 0.
  [[nodiscard]] std::uint32_t current_ticket() const;
  /// Returns true while the new worker may get requests and is judged by them.
  [[nodiscard]] bool is_exposed() const;
  /// Returns true while the new worker is judged on a socket on which the old worker accepts too.
  [[nodiscard]] bool shares_socket() const;
  /// Returns the generation whose health is to be checked, or 0.
  [[nodiscard]] std::uint32_t on_trial() const { return step_ == Step::kTrial ? generation_ : 0; }
  [[nodiscard]] bool needs_own_port(std::uint32_t generation) const { return generation == own_port_for_; }
  /// Returns true while a stop-first renewal has no worker to take the requests.
  [[nodiscard]] bool is_between_workers() const;

 private:
  enum class Step : std::uint8_t { kNone, kStarting, kTrial, kSharing, kMoving, kChanging, kProbation };

  [[nodiscard]] bool follows(std::uint32_t generation) const {
    return step_ != Step::kNone && generation == generation_;
  }
  void begin(Instant now, RenewalWay way, SupervisorOutbox& out);
  void judge_trial(Instant now, const Facts& facts, SupervisorOutbox& out);
  void judge_sharing(Instant now, bool is_in_doubt, SupervisorOutbox& out);
  [[nodiscard]] bool is_probation_over(Instant now) const;
  void begin_probation(Instant now, Duration length);
  void judge_move(Instant now, const Facts& facts, SupervisorOutbox& out);
  void judge_change(Instant now, bool holds_requests, SupervisorOutbox& out);
  void reject(Instant now, RenewalFault fault, SupervisorOutbox& out);
  void finish(RenewalFault fault, std::int32_t number = 0);

  Supervisor& supervisor_;
  Duration probation_;
  std::uint32_t requests_ = 0;  // This counts the requests for a renewal whose worker has not started yet.
  Step step_ = Step::kNone;
  Instant since_{};  // The step began at this time. In kProbation, all HAProxies last had the new port at this time.
  Instant probation_began_at_{};
  ProbationClock clock_;
  bool has_shared_ = false;       // True if the new worker has passed kSharing.
  std::uint32_t generation_ = 0;  // Identifies the new worker to which `step_` applies.
  bool has_own_port_ = false;
  std::uint32_t own_port_for_ = 0;
  std::uint32_t stopped_first_for_ = 0;
  InlineVector<RenewalProgress, 8> outcomes_;  // Holds the most recent outcomes, oldest first.
  std::uint32_t last_taken_ = 0;
};

}  // namespace shoal::task
