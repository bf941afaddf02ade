// Carries out the renewals that an operator asks for, and remembers how they have ended. The supervisor keeps the
// processes; this decides when it takes which step.
//
//   step       on a new port                     on the same socket               stop-first
//   Starting   the new worker starts beside the old one                           it starts when the old one is gone
//   Trial      it has to live for kTrial and pass worker.health                   the same, but it already serves
//   Moving     its port is announced, and the
//              old worker stands by
//   Changing                                     the task drains the old worker
//
// A request is answered by the next worker that starts, for whatever reason, since that runs the new program. So the
// ticket of a request is that worker's generation.
#pragma once

#include <cstdint>
#include <optional>

#include "base/containers.h"
#include "task/renewal_progress.h"
#include "task/supervisor.h"

namespace shoal::task {

class Renewer final {
 public:
  /// A program that listens first, and then fails to reach its database, has usually ended by then.
  static constexpr Duration kTrial = 1500ms;
  /// The old worker stands by for this long after the move, in case the new one dies of its first requests.
  static constexpr Duration kStandBy = 1s;
  static constexpr Duration kMoveMost = 30s;

  enum class Check : std::uint8_t { kPending, kPassed, kFailed };
  struct Facts {
    RenewalWay way = RenewalWay::kSameSocket;  // This is how the serving worker could be renewed now.
    Check health = Check::kPassed;             // Whether the worker on trial has passed worker.health.
    Check move = Check::kPassed;               // Whether every HAProxy has moved to the announced port.
    bool is_former_port_idle = false;          // No request is left at the port from which they have moved.
    bool holds_requests = false;               // Every HAProxy lets requests wait while their backend is empty.
  };

  explicit Renewer(Supervisor& supervisor) : supervisor_(supervisor) {}

  /// Returns the ticket. The renewal begins in a later `step`.
  [[nodiscard]] std::uint32_t request();
  [[nodiscard]] RenewalProgress progress(std::uint32_t ticket) const;
  /// Returns each outcome once.
  [[nodiscard]] std::optional<RenewalProgress> take_outcome();

  // These take the place of the supervisor's inputs of the same names.
  /// `has_own_port` says that the worker accepts at another port than the serving one.
  void on_worker_ready(Instant now, std::uint32_t generation, bool has_own_port, SupervisorOutbox& out);
  void on_worker_failed(Instant now, std::uint32_t generation, std::int32_t exit_code, SupervisorOutbox& out);
  void on_worker_exit(Instant now, std::uint32_t generation, WorkerExit exit, SupervisorOutbox& out);
  /// Call this with the effects of every input to the supervisor, before they are carried out.
  void observe(const SupervisorOutbox& out);
  /// Takes the next step if it is due. Call this several times a second while is_busy().
  void step(Instant now, const Facts& facts, SupervisorOutbox& out);

  [[nodiscard]] bool is_renewing() const { return is_wanted_ || step_ != Step::kNone; }
  [[nodiscard]] bool is_busy() const { return is_renewing() || supervisor_.former() != 0; }
  /// Returns the generation whose health is to be checked, or 0.
  [[nodiscard]] std::uint32_t on_trial() const { return step_ == Step::kTrial ? generation_ : 0; }
  [[nodiscard]] bool needs_own_port(std::uint32_t generation) const { return generation == own_port_for_; }
  /// Returns true while a stop-first renewal has no worker to take the requests.
  [[nodiscard]] bool is_between_workers() const;

 private:
  enum class Step : std::uint8_t { kNone, kStarting, kTrial, kMoving, kStandingBy, kChanging };

  [[nodiscard]] bool follows(std::uint32_t generation) const {
    return step_ != Step::kNone && generation == generation_;
  }
  void begin(Instant now, RenewalWay way, SupervisorOutbox& out);
  void judge_trial(Instant now, Check health, SupervisorOutbox& out);
  void judge_move(Instant now, Check move, SupervisorOutbox& out);
  void judge_change(Instant now, bool holds_requests, SupervisorOutbox& out);
  void reject(Instant now, RenewalFault fault, SupervisorOutbox& out);
  void finish(RenewalFault fault, std::int32_t number = 0);

  Supervisor& supervisor_;
  bool is_wanted_ = false;  // The next generation answers a request.
  Step step_ = Step::kNone;
  Instant since_{};
  std::uint32_t generation_ = 0;  // The step is about this worker.
  bool has_own_port_ = false;
  std::uint32_t own_port_for_ = 0;
  std::uint32_t stopped_first_for_ = 0;
  InlineVector<RenewalProgress, 8> outcomes_;  // The oldest comes first.
  std::uint32_t last_taken_ = 0;
};

}  // namespace shoal::task
