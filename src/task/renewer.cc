// Carries out renewals. A renewal replaces the worker with a new process, which must first survive a trial period.
#include "task/renewer.h"

#include <algorithm>
#include <utility>

namespace shoal::task {
namespace {

Note::Kind note_of_rejection(RenewalFault fault) {
  if (fault == RenewalFault::kFailsRequests || fault == RenewalFault::kInDoubt) return Note::Kind::kNewFailsRequests;
  if (fault == RenewalFault::kUndone) return Note::Kind::kUndone;
  return fault == RenewalFault::kUnhealthy ? Note::Kind::kNewUnhealthy : Note::Kind::kNotMoved;
}

}  // namespace

std::uint32_t Renewer::request() {
  ++requests_;
  return supervisor_.next_generation();
}

bool Renewer::withdraw(std::uint32_t ticket) {
  const bool is_queued = is_wanted() && ticket == supervisor_.next_generation() && ticket != stopped_first_for_;
  if (!is_queued || !supervisor_.has_ready_worker()) return false;
  --requests_;
  return true;
}

RenewalProgress Renewer::progress(std::uint32_t ticket) const {
  for (const RenewalProgress& outcome : outcomes_) {
    if (outcome.generation == ticket) return outcome;
  }
  RenewalStage stage = ticket == stopped_first_for_ ? RenewalStage::kStoppingOld : RenewalStage::kQueued;
  if (follows(ticket)) stage = step_ <= Step::kTrial ? RenewalStage::kStarting : RenewalStage::kSwitching;
  const bool is_on_probation = probation_ > Duration{} && (step_ == Step::kSharing || step_ == Step::kProbation);
  if (follows(ticket) && is_on_probation) stage = RenewalStage::kProbation;
  return {.stage = stage, .generation = ticket};
}

std::uint32_t Renewer::current_ticket() const {
  if (step_ != Step::kNone) return generation_;
  return is_wanted() ? supervisor_.next_generation() : 0;
}

bool Renewer::is_exposed() const {
  if (step_ == Step::kTrial) return generation_ == supervisor_.generation() || shares_socket();
  return step_ > Step::kTrial && step_ != Step::kChanging;
}

bool Renewer::shares_socket() const {
  // An unhealthy old worker is no fallback, and its failures would be taken for those of the new worker.
  return probation_ > Duration{} && (step_ == Step::kTrial || step_ == Step::kSharing) && !has_own_port_ &&
         generation_ == supervisor_.newcomer() && supervisor_.is_serving();
}

void Renewer::undo(Instant now, std::uint32_t ticket, SupervisorOutbox& out) {
  const bool can_go_back = supervisor_.has_fallback() || (ticket == supervisor_.newcomer() && step_ != Step::kChanging);
  if (follows(ticket) && can_go_back) reject(now, RenewalFault::kUndone, out);
}

bool Renewer::on_unhealthy(Instant now, SupervisorOutbox& out) {
  if (!shares_socket() && !(is_exposed() && supervisor_.has_fallback())) return false;
  reject(now, RenewalFault::kUnhealthy, out);
  return true;
}

std::optional<RenewalProgress> Renewer::take_outcome() {
  for (const RenewalProgress& outcome : outcomes_) {
    if (outcome.generation <= last_taken_) continue;
    last_taken_ = outcome.generation;
    return outcome;
  }
  return std::nullopt;
}

bool Renewer::is_between_workers() const {
  if (step_ == Step::kStarting) return generation_ == stopped_first_for_;
  return is_wanted() && supervisor_.next_generation() == stopped_first_for_;
}

void Renewer::on_worker_ready(Instant now, std::uint32_t generation, bool has_own_port, SupervisorOutbox& out) {
  const bool is_beside = generation == supervisor_.newcomer() && !supervisor_.is_stopping();
  // Renewer does not normally track a replacement that SIGHUP started. But if that worker listens on a different port,
  // it also needs a trial period and a switch of ports.
  const bool goes_on_trial = follows(generation) || (is_beside && has_own_port);
  if (goes_on_trial) {
    generation_ = generation;
    has_own_port_ = has_own_port;
    has_shared_ = false;
    step_ = Step::kTrial;
    since_ = now;
    clock_.start(now, probation_);
  }
  if (goes_on_trial && is_beside) return supervisor_.keep_newcomer_waiting();
  supervisor_.on_worker_ready(now, generation, out);
}

void Renewer::on_worker_failed(Instant now, std::uint32_t generation, std::int32_t exit_code, SupervisorOutbox& out) {
  supervisor_.on_worker_failed(now, generation, exit_code, out);
  if (follows(generation)) finish(RenewalFault::kNotExecutable, exit_code);
}

void Renewer::on_worker_exit(Instant now, std::uint32_t generation, WorkerExit exit, SupervisorOutbox& out) {
  // If the old worker dies during the new worker's trial period, the new worker takes over at once, because it is
  // already ready.
  const bool is_beside = (step_ == Step::kTrial || step_ == Step::kSharing) && generation_ == supervisor_.newcomer();
  if (generation == supervisor_.generation() && is_beside)
    return supervisor_.on_exit_beside_ready_newcomer(now, exit, out);
  supervisor_.on_worker_exit(now, generation, exit, out);
  if (follows(generation)) finish(exit.by_signal ? RenewalFault::kSignalled : RenewalFault::kExited, exit.number);
}

void Renewer::observe(const SupervisorOutbox& out) {
  for (const SupervisorEffect& effect : out) {
    if (const auto* note = std::get_if<Note>(&effect)) {
      const bool is_late = note->kind == Note::Kind::kNewNotReady || note->kind == Note::Kind::kNotReadyInTime;
      if (is_late && step_ == Step::kStarting) finish(RenewalFault::kNotReady);
    } else if (const auto* spawn = std::get_if<SpawnWorker>(&effect)) {
      // SIGHUP or a failed worker.health check can start yet another worker before the current renewal has an outcome.
      // In that case, end the current renewal first.
      if (step_ != Step::kNone) finish(supervisor_.has_ready_worker() ? RenewalFault::kNone : RenewalFault::kUnhealthy);
      if (std::exchange(requests_, 0) == 0) continue;
      generation_ = spawn->generation;
      step_ = Step::kStarting;
    }
  }
  if (!supervisor_.is_stopping()) return;
  if (step_ != Step::kNone) finish(RenewalFault::kTaskStops);
  generation_ = supervisor_.next_generation();
  if (std::exchange(requests_, 0) > 0) finish(RenewalFault::kTaskStops);
}

void Renewer::step(Instant now, const Facts& facts, SupervisorOutbox& out) {
  if (facts.is_former_needed) {
    supervisor_.keep_former(now);
  } else if (supervisor_.is_former_retiring() && facts.is_former_port_idle) {
    return supervisor_.stop_former(now, out);
  }
  clock_.follow(now, probation_ > Duration{} ? facts.sight : Sight{});
  if (facts.fails_requests && is_exposed()) return reject(now, RenewalFault::kFailsRequests, out);
  switch (step_) {
    case Step::kNone: return begin(now, facts.way, out);
    case Step::kStarting: return;
    case Step::kTrial: return judge_trial(now, facts, out);
    case Step::kSharing: return judge_sharing(now, facts.is_in_doubt, out);
    case Step::kMoving:
    case Step::kProbation: return judge_move(now, facts, out);
    case Step::kChanging: return judge_change(now, facts.holds_requests, out);
  }
}

void Renewer::begin(Instant now, RenewalWay way, SupervisorOutbox& out) {
  if (!is_wanted()) return;
  if (supervisor_.state() == Supervisor::State::kBackingOff) return supervisor_.renew(now, out);
  if (supervisor_.is_retrying()) return supervisor_.start_over(now, out);
  if (!supervisor_.can_renew()) return;
  if (way == RenewalWay::kStopFirst) {
    stopped_first_for_ = supervisor_.next_generation();
    return supervisor_.renew_stop_first(now, out);
  }
  if (way == RenewalWay::kNewPort) own_port_for_ = supervisor_.next_generation();
  supervisor_.renew(now, out);
}

void Renewer::judge_trial(Instant now, const Facts& facts, SupervisorOutbox& out) {
  const bool serves = generation_ == supervisor_.generation();
  if (facts.health == Check::kFailed || !supervisor_.has_ready_worker())
    return reject(now, RenewalFault::kUnhealthy, out);
  if (facts.page == Check::kFailed) return reject(now, RenewalFault::kFailsRequests, out);
  if (facts.health == Check::kPending || facts.page == Check::kPending || now - since_ < kTrial) return;
  if (shares_socket()) {
    step_ = Step::kSharing;
    return;
  }
  since_ = now;
  step_ = serves || has_own_port_ ? Step::kMoving : Step::kChanging;
  if (serves) return;
  if (has_own_port_) return supervisor_.move_to_newcomer(now, out);
  supervisor_.on_worker_ready(now, generation_, out);
}

void Renewer::judge_sharing(Instant now, bool is_in_doubt, SupervisorOutbox& out) {
  if (generation_ == supervisor_.generation()) {  // The old worker has died, and the new one has taken over.
    step_ = Step::kProbation;
    since_ = probation_began_at_ = now;
    return;
  }
  if (shares_socket() && !clock_.is_over(now)) return;
  if (shares_socket() && is_in_doubt) return reject(now, RenewalFault::kInDoubt, out);
  has_shared_ = shares_socket();
  step_ = Step::kChanging;
  supervisor_.on_worker_ready(now, generation_, out);
}

void Renewer::begin_probation(Instant now, Duration length) {
  step_ = Step::kProbation;
  since_ = probation_began_at_ = now;
  clock_.start(now, supervisor_.has_fallback() ? std::max(length, kStandBy) : length);
}

bool Renewer::is_probation_over(Instant now) const {
  // Without a fallback, waiting for a sidecar protects nothing, and would hold up the renewal that brings a fix.
  return clock_.is_over(now) || (is_wanted() && !supervisor_.has_fallback() && clock_.is_overdue(now));
}

void Renewer::judge_move(Instant now, const Facts& facts, SupervisorOutbox& out) {
  Check move = facts.move;
  if (!supervisor_.is_serving()) return reject(now, RenewalFault::kUnhealthy, out);
  // All HAProxies have stayed on the new port for a while. If a sidecar goes away now, going back would leave its
  // HAProxy without a worker.
  const bool has_moved = step_ == Step::kProbation && since_ >= probation_began_at_ + kStandBy;
  if (has_moved && move == Check::kPending) move = Check::kPassed;
  if (move == Check::kFailed || (move == Check::kPending && now - since_ >= kMoveMost))
    return reject(now, RenewalFault::kNotInRotation, out);
  if (move == Check::kPending) return;
  if (step_ == Step::kMoving) begin_probation(now, probation_);
  since_ = now;
  if (!is_probation_over(now)) return;
  if (supervisor_.has_fallback() && facts.is_in_doubt) return reject(now, RenewalFault::kInDoubt, out);
  if (supervisor_.has_fallback()) supervisor_.retire_former(now, out);
  finish(RenewalFault::kNone);
}

void Renewer::judge_change(Instant now, bool holds_requests, SupervisorOutbox& out) {
  // The old and the new worker share a port here. A backend's only task normally stays in rotation while its worker is
  // replaced, and HAProxy can then lose a request by sending it on a connection that the old worker is closing. If
  // HAProxy can make requests wait for a server, leaving rotation is safer. Reporting kAside makes the Supervisor take
  // the task out even if the backend becomes empty.
  if (holds_requests && supervisor_.drain_phase() == Drain::Phase::kStepAside)
    return supervisor_.on_verdict(now, Drain::Outcome::kAside, out);
  if (generation_ != supervisor_.generation()) return;
  // Report success only after the old worker has exited, because until then it can accept requests on the shared
  // socket.
  if (supervisor_.is_serving() && supervisor_.can_renew()) {
    if (probation_ == Duration{}) return finish(RenewalFault::kNone);
    return begin_probation(now, has_shared_ ? std::min(probation_, kAloneAfterSharing) : probation_);
  }
  if (supervisor_.state() != Supervisor::State::kReady) finish(RenewalFault::kUnhealthy);
}

void Renewer::reject(Instant now, RenewalFault fault, SupervisorOutbox& out) {
  supervisor_.give_up_renewal(now, note_of_rejection(fault), out);
  finish(fault);
}

void Renewer::finish(RenewalFault fault, std::int32_t number) {
  const bool has_passed_trial = std::exchange(step_, Step::kNone) > Step::kTrial;
  if (outcomes_.full()) outcomes_.erase(0);
  outcomes_.push_back({.stage = fault == RenewalFault::kNone ? RenewalStage::kDone : RenewalStage::kFailed,
                       .fault = fault,
                       .number = number,
                       .generation = generation_,
                       .old_serves = supervisor_.has_ready_worker() && supervisor_.generation() < generation_,
                       .has_passed_trial = has_passed_trial});
}

}  // namespace shoal::task
