// The inputs, and what happens from the first start on until a stop begins.
#include "task/supervisor.h"

#include <algorithm>
#include <utility>

namespace shoal::task {
namespace {

// A worker that takes a signal for its stop ends its requests first. Platforms give 10 to 30 s for all of it.
constexpr Duration kEndsAfterSignal = 30s;
// A worker that has been ready for this long after a stop-first renewal is subject to the restart policy again.
constexpr Duration kProvenAfter = 10s;
constexpr std::int32_t kExitTemporary = 75;  // EX_TEMPFAIL

Renewal::Options renewal_options(const Supervisor::Options& options) {
  Renewal::Options out;
  out.ready_timeout = options.ready_timeout;
  const StopBudget budget = stop_budget(options.drain_timeout, options.stop_timeout);
  out.drain_share = budget.drain_share;
  out.end_grace = budget.kill_at;
  out.stop_signal = options.stop_signal;
  out.signals_leader_only = options.signals_leader_only;
  return out;
}

}  // namespace

using Kind = Note::Kind;

Supervisor::Supervisor(const Options& options, Rng rng, Instant now)
    : options_(options),
      rng_(rng),
      now_(now),
      budget_(stop_budget(options.drain_timeout, options.stop_timeout)),
      renewal_(renewal_options(options)) {
  deadlines_.fill(kNever);
}

void Supervisor::tick(Instant now, const SupervisorOutbox& out) {
  SHOAL_ASSERT(out.empty());
  SHOAL_ASSERT(now >= now_);
  now_ = now;
}

// --- inputs ------------------------------------------------------------------------------------------------------

void Supervisor::start(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  happen(now, Event::kStart, out);
}

void Supervisor::cancel_start(Instant now, std::int32_t exit_code, SupervisorOutbox& out) {
  tick(now, out);
  SHOAL_ASSERT(state_ == State::kIdle);
  started_ = now;
  own_code_ = exit_code;
  out.note(Note::Kind::kStartCancelled, Duration{}, exit_code);
  begin_stop(now);
  stop_serving(now, out);
  finish_or_leave(now, out);
}

void Supervisor::on_worker_started(Instant now, std::uint32_t generation, SupervisorOutbox& out) {
  tick(now, out);
  if (generation == worker_.generation) return happen(now, Event::kWorkerStarted, out);
  renewal_.on_started(now, generation, out);
}

void Supervisor::on_worker_failed(Instant now, std::uint32_t generation, std::int32_t exit_code,
                                  SupervisorOutbox& out) {
  tick(now, out);
  input_.number = exit_code;
  if (generation == worker_.generation) return happen(now, Event::kWorkerNotStarted, out);
  const bool was_there = !renewal_.is_over();
  renewal_.on_failed(now, generation, exit_code, out);
  after_renewal(now, was_there, out);
}

void Supervisor::on_worker_ready(Instant now, std::uint32_t generation, SupervisorOutbox& out) {
  tick(now, out);
  if (generation == worker_.generation) return happen(now, Event::kWorkerReady, out);
  if (renewal_.is_coming() && generation == renewal_.generation()) happen(now, Event::kNewReady, out);
}

void Supervisor::on_worker_exit(Instant now, std::uint32_t generation, WorkerExit exit, SupervisorOutbox& out) {
  tick(now, out);
  input_.exit = exit;
  if (generation == worker_.generation && has_fallback()) {
    out.note(Kind::kNewExited, renewal_.elapsed(now), exit.shell_code());
    swap_generations(now, out);
  }
  if (generation == worker_.generation) return happen(now, Event::kWorkerExited, out);
  renewal_.on_exit(now, generation, exit, out);
}

void Supervisor::on_worker_gone(Instant now, std::uint32_t generation, SupervisorOutbox& out) {
  tick(now, out);
  if (generation == worker_.generation) return happen(now, Event::kWorkerGone, out);
  const bool was_there = !renewal_.is_over();
  renewal_.on_gone(now, generation, out);
  after_renewal(now, was_there, out);
}

void Supervisor::after_renewal(Instant now, bool was_there, SupervisorOutbox& out) {
  if (was_there && renewal_.is_over()) happen(now, Event::kOtherGone, out);
}

void Supervisor::on_unhealthy(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  happen(now, Event::kUnhealthy, out);
}

void Supervisor::on_healthy(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  happen(now, Event::kHealthy, out);
}

void Supervisor::on_shared_failure(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  // Workers that all keep crashing for a minute are broken, or would hammer what they depend on.
  constexpr std::uint32_t kPardonedRestartsMax = 30;
  if (restarts_in_a_row_ > kPardonedRestartsMax) return;
  backoff_.pardon();
  if (state_ != State::kBackingOff) return;
  deadline(Timer::kBackoff) = earlier(deadline(Timer::kBackoff), now + rng_.jittered(Backoff::kPardoned));
}

void Supervisor::on_worker_paused(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  if (state_ == State::kReady) state_ = State::kUnhealthy;
  if (has_ready_worker() && worker_.health == Event::kHealthy) worker_.health = Event::kUnhealthy;
  if (state_ == State::kUnhealthy) withdraw(now, out);
}

void Supervisor::restart_worker(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  happen(now, Event::kReplace, out);
}

void Supervisor::renew(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  happen(now, Event::kRenew, out);
}

void Supervisor::on_stop_signal(Instant now, bool fast, SupervisorOutbox& out) {
  tick(now, out);
  happen(now, fast ? Event::kStopFast : Event::kStop, out);
}

void Supervisor::request_stop(Instant now, SupervisorOutbox& out) {
  if (!is_stopping()) on_stop_signal(now, false, out);
}

void Supervisor::on_verdict(Instant now, Drain::Outcome verdict, SupervisorOutbox& out) {
  tick(now, out);
  switch (verdict) {
    case Drain::Outcome::kAside: return happen(now, Event::kAside, out);
    case Drain::Outcome::kDrained:
    case Drain::Outcome::kPortsIdle: return happen(now, Event::kDrained, out);
    case Drain::Outcome::kUnconfirmed: return happen(now, Event::kDrainedUnconfirmed, out);
    case Drain::Outcome::kStillBusy: return happen(now, Event::kDrainShareUsed, out);
    case Drain::Outcome::kLeft: return happen(now, Event::kLeft, out);
  }
}

void Supervisor::on_forward_signal(Instant now, std::int32_t signal, SupervisorOutbox& out) {
  tick(now, out);
  input_.number = signal;
  happen(now, Event::kForwardSignal, out);
}

void Supervisor::on_deadline(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  give_time_after_standstill(now);
  // In the order in which they were due, so that a late call goes through the phases like a punctual one.
  for (;;) {
    const auto due = std::min_element(deadlines_.begin(), deadlines_.end());
    if (earlier(*due, renewal_.next_deadline()) > now) return;
    if (renewal_.next_deadline() < *due) {
      renewal_.on_deadline(now, out);
      after_renewal(now, true, out);
      continue;
    }
    *due = kNever;
    const auto timer = static_cast<std::size_t>(due - deadlines_.begin());
    happen(now, static_cast<Event>(static_cast<std::size_t>(Event::kReadyTimeout) + timer), out);
  }
}

Instant Supervisor::next_deadline() const {
  return earlier(*std::min_element(deadlines_.begin(), deadlines_.end()), renewal_.next_deadline());
}

Drain::Phase Supervisor::drain_phase() const {
  if (state_ == State::kDraining) return Drain::Phase::kDepart;
  if (state_ == State::kLeavingFirst) return Drain::Phase::kLeaveFirst;
  if (is_stopping()) return Drain::Phase::kNone;
  if (state_ == State::kChanging && said_ == Said::kUnready) {
    return is_set(Timer::kAside) ? Drain::Phase::kStepAside : Drain::Phase::kInRotation;
  }
  if (said_ != Said::kWithdrawn) return Drain::Phase::kNone;
  const bool worker_waits = state_ == State::kChanging || (state_ == State::kEnding && !worker_.told);
  return worker_waits ? Drain::Phase::kWithdraw : Drain::Phase::kWithdrawn;
}

bool Supervisor::awaits_old_workers_end() const {
  if (drain_phase() != Drain::Phase::kWithdrawn) return false;
  return state_ == State::kEnding || (state_ == State::kReady && renewal_.state() == Renewal::State::kEnding);
}

// The worker, and those who are told of our leave, stood still like we did, or had no way to reach us.
void Supervisor::give_time_after_standstill(Instant now) {
  const Instant due = *std::min_element(deadlines_.begin(), deadlines_.end());
  if (due > now || now - due <= kStoodStill) return;
  for (const Timer timer : {Timer::kReady, Timer::kWorkerKill, Timer::kLeave, Timer::kKill}) {
    if (deadline(timer) <= now) deadline(timer) = now + kStoodStill;
  }
  const Instant end = now + kStoodStill + kStoodStill / 2;
  if (deadline(Timer::kBudget) < end) deadline(Timer::kBudget) = end;
}

// --- cells: start ------------------------------------------------------------------------------------------------

void Supervisor::ignore(Instant /*now*/, SupervisorOutbox& /*out*/) {}

void Supervisor::unexpected(Instant now, SupervisorOutbox& out) {
  out.note(Kind::kUnexpected, now - started_,
           static_cast<std::int32_t>(index_of(state_)) * 100 + static_cast<std::int32_t>(input_.event));
}

void Supervisor::spawn_first(Instant now, SupervisorOutbox& out) {
  started_ = now;
  spawn(now, out);
}

void Supervisor::spawn(Instant now, SupervisorOutbox& out) {
  const Sequel sequel = worker_.sequel == Sequel::kByPolicy ? Sequel::kByPolicy : Sequel::kRetry;
  worker_ = {};
  worker_.sequel = sequel;
  worker_.generation = ++last_generation_;
  worker_.life = options_.is_attached ? Life::kNone : Life::kSpawning;
  worker_.since = now;
  state_ = options_.is_attached ? State::kStarting : State::kSpawning;
  renewal_wanted_ = false;  // This one is as new as can be.
  // From here on, so that a fork or an exec that hangs is covered too.
  if (options_.ready_timeout > Duration{}) deadline(Timer::kReady) = now + options_.ready_timeout;
  out.add(SpawnWorker{worker_.generation});
}

void Supervisor::note_started(Instant /*now*/, SupervisorOutbox& /*out*/) {
  has_run_ = true;
  worker_.life = Life::kRuns;
  state_ = State::kStarting;
}

void Supervisor::announce(Instant now, SupervisorOutbox& out) {
  deadline(Timer::kReady) = kNever;
  state_ = State::kReady;
  worker_.ready_at = now;
  was_announced_ = true;
  out.note(Kind::kWorkerReady, now - worker_.since);
  say_ready(out);
  begin_remembered(now, out);
}

void Supervisor::give_up_starting(Instant now, SupervisorOutbox& out) {
  out.note(Kind::kNotReadyInTime, now - worker_.since);
  if (retries_starts()) return end_unready_worker(now, out);
  own_code_ = kExitTemporary;
  begin_stop(now);
  depart_at_once(out);
  send_stop_signal(now, out);
}

// --- cells: restart ----------------------------------------------------------------------------------------------

void Supervisor::lose_worker(Instant now, SupervisorOutbox& out) {
  explain_end_after_signal(now, out);
  if (input_.exit.in_background) out.note(Kind::kInBackground, now - worker_.since);
  if (worker_.ready_at != kNever && now - worker_.ready_at >= kProvenAfter) worker_.sequel = Sequel::kByPolicy;
  // A renewal's new worker takes over whatever the restart policy says, because it may be the fix for this very crash.
  if (!renewal_.is_coming() && !is_restarted_after(input_.exit)) return end_task_with_worker(now, out);
  if (input_.exit.is_failure()) ++crashes_;
  take_exit(now, out);
  deadline(Timer::kReady) = kNever;
  deadline(Timer::kReturn) = deadline(Timer::kAside) = deadline(Timer::kDrainShare) = kNever;
  if (options_.backlog_wait == Duration{} || said_ != Said::kReady) {
    withdraw(now, out);
  } else if (deadline(Timer::kBacklogWait) == kNever) {
    deadline(Timer::kBacklogWait) = now + options_.backlog_wait;
  }
  if (!renewal_.is_coming()) return end_worker_by_force(now, out);
  const Renewal::NewServing next = renewal_.take_over(now, worker_.generation, true, out);
  worker_ = {};
  worker_.generation = next.generation;
  worker_.life = next.has_started ? Life::kRuns : Life::kSpawning;
  worker_.since = now;
  state_ = next.has_started ? State::kStarting : State::kSpawning;
  deadline(Timer::kReady) = next.ready_by;
}

bool Supervisor::is_restarted_after(WorkerExit exit) const {
  if (worker_.sequel == Sequel::kRetry || always_restarts_) return true;
  return policy() == Restart::kAlways || (policy() == Restart::kOnFailure && exit.is_failure());
}

// The first start shows whether the program is there at all; later it may be missing while it is being replaced.
void Supervisor::not_started(Instant now, SupervisorOutbox& out) {
  out.note(Kind::kWorkerNotStarted, now - worker_.since, input_.number);
  deadline(Timer::kReady) = kNever;
  if (has_run_ && retries_starts()) return back_off(now, out);
  begin_stop(now);
  state_ = State::kStopping;  // A replaced worker may still be running, and the stop must wait for it.
  worker_is_gone();
  worker_code_ = input_.number;
  depart_at_once(out);
  stop_serving(now, out);
  finish_or_leave(now, out);
}

/// Requests may be waiting for the next worker, so this one gets only what a stop has left after its drain.
void Supervisor::end_unready_worker(Instant now, SupervisorOutbox& out) {
  state_ = State::kEnding;
  deadline(Timer::kReady) = kNever;
  tell_ending(now, out);
  deadline(Timer::kWorkerKill) = now + budget_.kill_at - budget_.drain_share;
}

/// What is left of the worker is of no use: a new one follows when it is gone.
void Supervisor::end_worker_by_force(Instant now, SupervisorOutbox& out) {
  state_ = State::kEnding;
  worker_.told = worker_.killed = true;
  kill_group(out);
  deadline(Timer::kWorkerKill) = now + kAbandonAfter;
}

void Supervisor::back_off(Instant now, SupervisorOutbox& out) {
  deadline(Timer::kDrainShare) = deadline(Timer::kWorkerKill) = kNever;
  if (worker_.sequel == Sequel::kRenewal) {
    backoff_ = {};
    return spawn(now, out);
  }
  const Duration was_ready = worker_.ready_at == kNever ? Duration{} : now - worker_.ready_at;
  if (was_ready >= kProvenAfter) worker_.sequel = Sequel::kByPolicy;
  restarts_in_a_row_ = was_ready >= Backoff::kSteadyAfter ? 1 : restarts_in_a_row_ + 1;
  const Duration wait = backoff_.next(was_ready, rng_);
  worker_is_gone();
  state_ = State::kBackingOff;
  deadline(Timer::kBackoff) = now + wait;
  out.note(Kind::kRestartDue, wait, static_cast<std::int32_t>(++restarts_));
}

void Supervisor::spawn_again(Instant now, SupervisorOutbox& out) {
  deadline(Timer::kBackoff) = kNever;
  spawn(now, out);
}

void Supervisor::withdraw(Instant now, SupervisorOutbox& out) {
  deadline(Timer::kBacklogWait) = kNever;
  deadline(Timer::kReturn) = kNever;
  if (said_ != Said::kReady && said_ != Said::kUnready) return;
  said_ = Said::kWithdrawn;
  out.note(Kind::kWithdrawn, now - worker_.since);
  out.add(Withdraw{budget_.drain_share});
}

void Supervisor::withdraw_overdue(Instant now, SupervisorOutbox& out) { withdraw(now, out); }

void Supervisor::become_unhealthy(Instant /*now*/, SupervisorOutbox& out) {
  worker_.health = Event::kUnhealthy;
  state_ = State::kUnhealthy;
  deadline(Timer::kReturn) = kNever;
  if (said_ == Said::kWithdrawn) return;  // Only "ready" ends a withdrawal, and the next drain builds on it.
  said_ = Said::kUnready;
  out.add(SayUnready{});
}

void Supervisor::become_healthy(Instant /*now*/, SupervisorOutbox& out) {
  worker_.health = Event::kHealthy;
  state_ = State::kReady;
  say_ready(out);
}

void Supervisor::replace(Instant now, SupervisorOutbox& out) {
  worker_.health = Event::kReplace;
  out.note(Kind::kRestartWanted, now - worker_.since);
  withdraw(now, out);
  // A replacement is on its way or stands by; should it fail, `other_gone` returns here.
  if (renewal_.is_coming() || has_fallback()) {
    state_ = State::kUnhealthy;
    return;
  }
  state_ = State::kEnding;
  limit_drain(now, budget_.drain_share);
}

void Supervisor::cut_ending(Instant now, SupervisorOutbox& out) {
  if (worker_.told) return;
  note_cut(now, out);
  tell_ending(now, out);
  // Requests wait for the next worker, so this one gets only what a stop would have left of its budget.
  if (worker_.sequel == Sequel::kRenewal) deadline(Timer::kWorkerKill) = now + budget_.kill_at - budget_.drain_share;
}

void Supervisor::tell_ending(Instant now, SupervisorOutbox& out) {
  deadline(Timer::kDrainShare) = kNever;
  if (worker_.told) return;
  worker_.told = true;
  signal_worker(options_.stop_signal, out);
  out.note(Kind::kToldToEnd, now - worker_.since, options_.stop_signal);
  deadline(Timer::kWorkerKill) = now + budget_.kill_at;
}

void Supervisor::ending_exited(Instant now, SupervisorOutbox& out) {
  take_exit(now, out);
  if (!worker_.told) end_worker_by_force(now, out);
}

void Supervisor::kill_ending(Instant now, SupervisorOutbox& out) {
  if (worker_.killed) {
    out.note(Kind::kGroupAbandoned, now - worker_.since, static_cast<std::int32_t>(worker_.generation));
    return back_off(now, out);
  }
  out.note(Kind::kEndedByForce, now - worker_.since);
  end_worker_by_force(now, out);
}

// --- what the cells are made of ----------------------------------------------------------------------------------

void Supervisor::limit_drain(Instant now, Duration limit) {
  drain_began_ = now;
  deadline(Timer::kDrainShare) = now + limit;
}

void Supervisor::note_cut(Instant now, SupervisorOutbox& out) {
  const Instant began = std::exchange(drain_began_, kNever);
  if (began != kNever) out.note(Kind::kDrainCutShort, now - began);
}

void Supervisor::signal_worker(std::int32_t signal, SupervisorOutbox& out) {
  if (worker_.life != Life::kRuns) return;
  out.add(SignalWorker{worker_.generation, signal, !options_.signals_leader_only});
}

void Supervisor::kill_group(SupervisorOutbox& out) {
  worker_.killed = true;
  if (worker_.life == Life::kRuns || worker_.life == Life::kExited) {
    out.add(SignalWorker{worker_.generation, kSigKill, true});
  }
}

void Supervisor::take_exit(Instant now, SupervisorOutbox& out) {
  worker_.life = Life::kExited;
  const std::int32_t code = input_.exit.shell_code();
  worker_code_ = is_stopping() ? code : 0;  // Else a new one follows, and this end is not the task's.
  out.note(Kind::kWorkerExited, is_stopping() ? since_stop(now) : now - worker_.since, code);
}

// Whoever sent that signal may have meant the whole task, as with an image's STOPSIGNAL.
void Supervisor::explain_end_after_signal(Instant now, SupervisorOutbox& out) {
  const Instant at = std::exchange(passed_on_.at, kNever);
  if (at != kNever && now - at <= kEndsAfterSignal) out.note(Kind::kEndedAfterSignal, now - at, passed_on_.signal);
}

void Supervisor::worker_is_gone() { worker_.life = Life::kNone; }

void Supervisor::pass_signal_on(Instant now, SupervisorOutbox& out) {
  passed_on_ = {input_.number, now};
  signal_worker(input_.number, out);
  renewal_.pass_on(input_.number, out);
}

}  // namespace shoal::task
