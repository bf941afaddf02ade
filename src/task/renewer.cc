// Carries out renewals. A renewal replaces the worker with a new process, which must first survive a trial period.
#include "task/renewer.h"

#include <utility>

namespace shoal::task {

std::uint32_t Renewer::request() {
  is_wanted_ = true;
  return supervisor_.next_generation();
}

RenewalProgress Renewer::progress(std::uint32_t ticket) const {
  for (const RenewalProgress& outcome : outcomes_) {
    if (outcome.generation == ticket) return outcome;
  }
  RenewalStage stage = ticket == stopped_first_for_ ? RenewalStage::kStoppingOld : RenewalStage::kQueued;
  if (follows(ticket)) stage = step_ <= Step::kTrial ? RenewalStage::kStarting : RenewalStage::kSwitching;
  return {.stage = stage, .generation = ticket};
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
  return is_wanted_ && supervisor_.next_generation() == stopped_first_for_;
}

void Renewer::on_worker_ready(Instant now, std::uint32_t generation, bool has_own_port, SupervisorOutbox& out) {
  const bool is_beside = generation == supervisor_.newcomer() && !supervisor_.is_stopping();
  // Renewer does not normally track a replacement that SIGHUP started. But if that worker listens on a different port,
  // it also needs a trial period and a switch of ports.
  const bool goes_on_trial = follows(generation) || (is_beside && has_own_port);
  if (goes_on_trial) {
    generation_ = generation;
    has_own_port_ = has_own_port;
    step_ = Step::kTrial;
    since_ = now;
  }
  if (goes_on_trial && is_beside) return supervisor_.keep_newcomer_waiting();
  supervisor_.on_worker_ready(now, generation, out);
}

void Renewer::on_worker_failed(Instant now, std::uint32_t generation, std::int32_t exit_code, SupervisorOutbox& out) {
  supervisor_.on_worker_failed(now, generation, exit_code, out);
  if (follows(generation)) finish(RenewalFault::kNotExecutable, exit_code);
}

void Renewer::on_worker_exit(Instant now, std::uint32_t generation, WorkerExit exit, SupervisorOutbox& out) {
  // If the old worker dies during the new worker's trial period, the new worker is already ready, so it takes over
  // regardless of the restart policy.
  if (generation == supervisor_.generation() && on_trial() != 0 && on_trial() == supervisor_.newcomer())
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
      if (!std::exchange(is_wanted_, false)) continue;
      generation_ = spawn->generation;
      step_ = Step::kStarting;
    }
  }
  if (!supervisor_.is_stopping()) return;
  if (step_ != Step::kNone) finish(RenewalFault::kTaskStops);
  generation_ = supervisor_.next_generation();
  if (std::exchange(is_wanted_, false)) finish(RenewalFault::kTaskStops);
}

void Renewer::step(Instant now, const Facts& facts, SupervisorOutbox& out) {
  if (supervisor_.is_former_retiring() && facts.is_former_port_idle) return supervisor_.stop_former(now, out);
  switch (step_) {
    case Step::kNone: return begin(now, facts.way, out);
    case Step::kStarting: return;
    case Step::kTrial: return judge_trial(now, facts.health, out);
    case Step::kMoving:
    case Step::kStandingBy: return judge_move(now, facts.move, out);
    case Step::kChanging: return judge_change(now, facts.holds_requests, out);
  }
}

void Renewer::begin(Instant now, RenewalWay way, SupervisorOutbox& out) {
  if (!is_wanted_) return;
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

void Renewer::judge_trial(Instant now, Check health, SupervisorOutbox& out) {
  const bool serves = generation_ == supervisor_.generation();
  if (health == Check::kFailed || !supervisor_.has_ready_worker()) return reject(now, RenewalFault::kUnhealthy, out);
  if (health == Check::kPending || now - since_ < kTrial) return;
  since_ = now;
  step_ = serves || has_own_port_ ? Step::kMoving : Step::kChanging;
  if (serves) return;
  if (has_own_port_) return supervisor_.move_to_newcomer(now, out);
  supervisor_.on_worker_ready(now, generation_, out);
}

void Renewer::judge_move(Instant now, Check move, SupervisorOutbox& out) {
  if (!supervisor_.is_serving()) return reject(now, RenewalFault::kUnhealthy, out);
  if (move == Check::kFailed || (move == Check::kPending && now - since_ >= kMoveMost))
    return reject(now, RenewalFault::kNotInRotation, out);
  if (move == Check::kPending) return;
  if (std::exchange(step_, Step::kStandingBy) == Step::kMoving) since_ = now;
  if (supervisor_.has_fallback()) {
    if (now - since_ < kStandBy) return;
    supervisor_.retire_former(now, out);
  }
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
  if (supervisor_.is_serving() && supervisor_.can_renew()) return finish(RenewalFault::kNone);
  if (supervisor_.state() != Supervisor::State::kReady) finish(RenewalFault::kUnhealthy);
}

void Renewer::reject(Instant now, RenewalFault fault, SupervisorOutbox& out) {
  supervisor_.give_up_renewal(
      now, fault == RenewalFault::kUnhealthy ? Note::Kind::kNewUnhealthy : Note::Kind::kNotMoved, out);
  finish(fault);
}

void Renewer::finish(RenewalFault fault, std::int32_t number) {
  step_ = Step::kNone;
  if (outcomes_.full()) outcomes_.erase(0);
  outcomes_.push_back({.stage = fault == RenewalFault::kNone ? RenewalStage::kDone : RenewalStage::kFailed,
                       .fault = fault,
                       .number = number,
                       .generation = generation_,
                       .old_serves = supervisor_.has_ready_worker() && supervisor_.generation() < generation_});
}

}  // namespace shoal::task
