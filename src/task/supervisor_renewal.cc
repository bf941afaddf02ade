// Implements the Supervisor's part of a renewal, in which a new worker process (the next "generation") replaces the old
// worker.
#include <utility>

#include "task/supervisor.h"

namespace shoal::task {
namespace {

// After switching to the new worker, the task returns to rotation within this time, even if the old worker has not
// exited. A much longer wait would fail requests to a backend's only task, because HAProxy lets them wait for just 5 s.
constexpr Duration kReturnMost = 1s;
// After the old worker exits, the task waits this long before it returns to rotation, so that HAProxy notices the
// closed connections. HAProxy keeps idle connections while a server is in maintenance, and would otherwise reuse them
// for the first requests.
constexpr Duration kReturnAfter = 100ms;

}  // namespace

using Kind = Note::Kind;

// --- the steps that a Renewer takes ------------------------------------------------------------------------------

bool Supervisor::can_renew() const { return (is_serving() || state_ == State::kUnhealthy) && renewal_.is_over(); }

void Supervisor::renew_stop_first(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  SHOAL_ASSERT(can_renew());
  out.note(Kind::kStopsFirst, Duration{}, static_cast<std::int32_t>(worker_.generation));
  worker_.sequel = Sequel::kRenewal;
  withdraw(now, out);
  state_ = State::kEnding;
  limit_drain(now, budget_.drain_share);
}

void Supervisor::start_over(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  SHOAL_ASSERT(is_retrying());
  worker_.sequel = Sequel::kRenewal;
  end_unready_worker(now, out);
}

void Supervisor::move_to_newcomer(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  out.note(Kind::kMoving, renewal_.elapsed(now), static_cast<std::int32_t>(newcomer()));
  swap_generations(now, out);
}

void Supervisor::retire_former(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  out.note(Kind::kRenewed, renewal_.elapsed(now), static_cast<std::int32_t>(worker_.generation));
  renewal_.retire(now);
}

void Supervisor::stop_former(Instant now, SupervisorOutbox& out) {
  tick(now, out);
  renewal_.on_drained(now, out);
}

void Supervisor::give_up_renewal(Instant now, Note::Kind why, SupervisorOutbox& out) {
  tick(now, out);
  if (!has_fallback() && !renewal_.is_coming()) return;
  out.note(why, renewal_.elapsed(now), static_cast<std::int32_t>(last_generation_));
  if (renewal_.is_coming()) return renewal_.stop(now, now + budget_.kill_at - budget_.drain_share, out);
  swap_generations(now, out);
  renewal_.retire(now);
}

void Supervisor::on_exit_beside_ready_newcomer(Instant now, WorkerExit exit, SupervisorOutbox& out) {
  tick(now, out);
  input_.exit = exit;
  old_died_in_change(now, out);
  say_ready(out);
}

void Supervisor::swap_generations(Instant now, SupervisorOutbox& out) {
  serve_with(now, renewal_.swap(worker_.generation));
  say_ready(out);
}

void Supervisor::serve_with(Instant now, std::uint32_t generation) {
  worker_ = {};
  worker_.generation = generation;
  worker_.life = Life::kRuns;
  worker_.since = worker_.ready_at = now;
  state_ = State::kReady;
}

// --- renewal handlers for the state table in supervisor_table.cc ---

void Supervisor::remember_renewal(Instant now, SupervisorOutbox& out) {
  renewal_wanted_ = true;
  out.note(Kind::kRenewalRemembered, now - worker_.since);
}

void Supervisor::begin_renewal(Instant now, SupervisorOutbox& out) {
  if (!renewal_.is_over()) return remember_renewal(now, out);
  renewal_wanted_ = false;
  renewal_.begin(now, ++last_generation_, out);
}

void Supervisor::begin_remembered(Instant now, SupervisorOutbox& out) {
  if (renewal_wanted_ && renewal_.is_over()) begin_renewal(now, out);
}

void Supervisor::step_aside(Instant now, SupervisorOutbox& out) {
  renewal_.on_ready();
  state_ = State::kChanging;
  deadline(Timer::kReturn) = kNever;
  if (said_ == Said::kWithdrawn) return limit_drain(now, budget_.drain_share);
  limit_drain(now, options_.aside_most + budget_.drain_share);
  deadline(Timer::kAside) = now + options_.aside_most;
  if (std::exchange(said_, Said::kUnready) == Said::kReady) out.add(SayUnready{});
}

void Supervisor::wait_until_empty(Instant now, SupervisorOutbox& out) {
  deadline(Timer::kAside) = kNever;
  withdraw(now, out);
}

void Supervisor::remember_health(Instant /*now*/, SupervisorOutbox& /*out*/) { worker_.health = input_.event; }

void Supervisor::hand_over(Instant now, SupervisorOutbox& out) {
  if (renewal_.is_coming()) return change(now, false, out);
  // The new worker has exited, so the old worker stays. Replay the old worker's last health event, because the health
  // checker reports each change only once.
  deadline(Timer::kAside) = deadline(Timer::kDrainShare) = kNever;
  state_ = State::kReady;
  if (worker_.health == Event::kHealthy) return return_to_ready(now, out);
  begin_remembered(now, out);
  happen(now, worker_.health, out);
}

void Supervisor::cut_change(Instant now, SupervisorOutbox& out) {
  if (renewal_.is_coming()) note_cut(now, out);
  hand_over(now, out);
}

/// Makes the new worker the serving worker. The task announces `ready` again after the old worker has exited, or after
/// kReturnMost.
void Supervisor::change(Instant now, bool old_has_exited, SupervisorOutbox& out) {
  deadline(Timer::kAside) = deadline(Timer::kDrainShare) = kNever;
  serve_with(now, renewal_.take_over(now, worker_.generation, old_has_exited, out).generation);
  deadline(Timer::kReturn) = now + kReturnMost;
}

void Supervisor::other_gone(Instant now, SupervisorOutbox& out) {
  if (state_ == State::kChanging) return hand_over(now, out);
  if (state_ == State::kReady && said_ != Said::kReady) {
    deadline(Timer::kReturn) = now + kReturnAfter;
    return;
  }
  begin_remembered(now, out);
  const bool awaits_restart = state_ == State::kUnhealthy && worker_.health == Event::kReplace;
  if (awaits_restart && !renewal_.is_coming()) replace(now, out);
}

void Supervisor::return_to_ready(Instant now, SupervisorOutbox& out) {
  if (said_ != Said::kReady) say_ready(out);
  begin_remembered(now, out);
}

void Supervisor::say_ready(SupervisorOutbox& out) {
  deadline(Timer::kBacklogWait) = kNever;
  deadline(Timer::kReturn) = kNever;
  said_ = Said::kReady;
  out.add(AnnounceReady{});
}

// Handles the old worker's death during the switch. If the new worker is still alive, it takes over regardless of the
// restart policy.
void Supervisor::old_died_in_change(Instant now, SupervisorOutbox& out) {
  if (!renewal_.is_coming()) return lose_worker(now, out);
  out.note(Kind::kWorkerExited, now - worker_.since, input_.exit.shell_code());
  change(now, true, out);
}

}  // namespace shoal::task
