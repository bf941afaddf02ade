// Implements Rollout, which shifts requests in steps from the old version (the "old side") to the new version (the "new
// side"). Each step is watched for a minimum time, the "hold". If failures appear while the new side has over 75%, a
// "trial" returns to 75%, so that the old side gets enough requests to be a control group.
//
// test/sim/rollout checks the constants below as a set, against simulated good and bad versions.
#include "share/rollout.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace shoal::share {
namespace {

using Period = Judge::Period;

// A rollback waits at most this long for all sidecars to apply it, so that a dead sidecar cannot block the command.
constexpr Duration kRollbackWait = 10s;
// When a step times out, its overall error rate can cause a rollback, but only if the configured timeout is at least
// this long. In a shorter step, one burst of errors could dominate that rate.
constexpr Duration kLastingErrors = 1min;
// All new tasks must be unhealthy for this long to count as a fault, because a HAProxy reload hides servers briefly.
constexpr Duration kUnhealthyFor = 3s;
// A request may take this long to appear in the counts, because each sidecar polls HAProxy on its own schedule.
constexpr Duration kCountedWithin = 3s;
// The old side counts as a control group if it gets at least 24% of the requests. That is just below the 25% of a
// trial, because HAProxy's integer weights may not give exactly 25%.
constexpr std::uint32_t kControlShareMin = kWhole - Rollout::kTrialAmount - 100;

// The new side counts as hanging once it has completed no request for kStalledFor. The next two constants can lengthen
// that time. The simulator requires a hanging version to be rolled back within 15 s.
constexpr Duration kStalledFor = 10s;
constexpr Duration kStalledAloneFor = 20s;  // This applies if there is no control group to reveal a common cause.
// A hang must also last for this time multiplied by the number of tasks, because a sidecar reads the counters of a
// large backend less often.
constexpr Duration kStalledPerTask = 20ms;

// Slow or aborted requests cause a rollback only after kSlowFor. To allow for a cold start, the first step waits up to
// kColdStartMax, and each new task may have some slow requests.
constexpr Duration kSlowFor = 15s;
constexpr Duration kColdStartMax = 1min;
constexpr double kColdRequestsPerTask = 10;
constexpr double kColdRequestsMax = 500;

// Failures must last this long to start a trial. That is less than a rollback needs, because a needless trial only
// costs time.
constexpr Duration kTroubleBeforeTrial = 2s;
// A trial ends after a good period of at least this length and this many requests, so that a brief lull in the failures
// does not end it.
constexpr Duration kTrialStretch = 5s;
constexpr std::uint64_t kTrialRequests = 50;
// Failures that return this soon after a trial are a relapse. One relapse may be chance, so a rollback takes two.
constexpr Duration kRelapseWithin = 10s;
constexpr std::uint32_t kRelapsesMax = 2;

// After a fault of the new side, wait this long before rolling back, to see whether the old side fails too. Waiting is
// harmless while a failed task is out of rotation. The wait is shorter for errors, because they reach clients and have
// already taken some seconds to detect.
constexpr Duration kAccusedFor = 10s;
constexpr Duration kAccusedOfErrorsFor = 3s;
// A step is watched for at least this long after an outage, so that a version that stays broken does not pass at once.
constexpr Duration kWatchedAfterOutage = 5s;

// The user's --check command first runs early in a step, so that a bad version does not serve for the whole hold. It is
// then repeated to catch later faults.
constexpr Duration kFirstCheckAfter = 10s;
constexpr Duration kCheckEvery = 30s;

template <typename Fits>
bool any_sidecar(const RolloutSnapshot& snapshot, const Fits& fits) {
  return std::any_of(snapshot.sidecars.begin(), snapshot.sidecars.end(), fits);
}

bool lacks_new_tasks(const SidecarSnapshot& sidecar) {
  return 2 * sidecar.new_side.working() < std::max(sidecar.new_side.tasks, 1U);
}

/// Returns how many crashes the new tasks may have in a step. The limit rises if the old tasks crash too.
std::uint64_t crashes_allowed(const Limits& limits, const SidecarSnapshot& sidecar, std::uint64_t old_crashes) {
  const std::uint64_t old_tasks = std::max(sidecar.old_side.tasks, 1U);
  return limits.crashes.value_or(sidecar.new_side.tasks / 10) +
         (2 * old_crashes * sidecar.new_side.tasks + old_tasks - 1) / old_tasks;
}

}  // namespace

Rollout::Rollout(RolloutPlan plan, Instant now)
    : plan_(std::move(plan)),
      judge_(rollout_criteria(plan_.limits, plan_.has_old_tasks), plan_.earlier),
      snapshot_at_(now) {
  SHOAL_ASSERT(!plan_.steps.empty());
  begin_step(now, 0);
}

std::uint16_t Rollout::amount() const { return has_failed_ ? 0 : is_in_trial() ? kTrialAmount : plan_.steps[step_]; }

std::uint64_t Rollout::crashes() const {
  std::uint64_t most = 0;  // Take the maximum instead of the sum, because all sidecars see the same crashes.
  for (const Counter& counter : counters_) most = std::max(most, counter.in_step.new_side.crashes);
  return most;
}

void Rollout::begin_step(Instant now, std::size_t step) {
  step_ = step;
  phase_ = Phase::kApplying;
  reason_ = Reason::kNotApplied;
  must_set_rule_ = true;
  deadline_ = now + plan_.hold + plan_.timeout;
  counters_.clear();
  passed_counts_ = std::exchange(counts_, {});
  trial_ = {};
  check_ = {};
  switch_.on_switch();
  judge_.begin(Period::kStep);
}

void Rollout::begin_stretch(Instant now) {
  judge_.begin(Period::kStretch);
  stretch_since_ = now;
}

void Rollout::roll_back(Reason fault) {
  phase_ = Phase::kRollingBack;
  reason_ = fault;
  has_failed_ = must_set_rule_ = true;
}

void Rollout::on_interrupted() {
  if (accusation_ && !has_failed_) roll_back(accusation_->fault);
}

void Rollout::on_refusals() {
  if (plan_.has_old_tasks && !has_failed_ && reason_ != Reason::kReplaced) roll_back(Reason::kRefusals);
}

bool Rollout::take_due_check(Instant now) {
  if (phase_ != Phase::kHolding || must_set_rule_ || now < check_.due_at || outage_.excuses(now)) return false;
  check_.is_excused = false;
  check_.due_at = kNever;
  check_.running_since = now;
  return true;
}

void Rollout::on_check(Instant now, bool has_passed) {
  if (check_.is_excused) {
    check_ = {.due_at = now};
    return;
  }
  check_.has_failed = !has_passed;
  check_.is_final = std::exchange(check_.running_since, kNever) >= hold_until_;
  if (has_passed) check_.due_at = earlier(now + kCheckEvery, check_.is_final ? kNever : hold_until_);
}

void Rollout::on_snapshot(Instant now, const RolloutSnapshot& snapshot) {
  SHOAL_ASSERT(phase_ != Phase::kEnded);
  const bool was_just_set = std::exchange(must_set_rule_, false);
  if (snapshot.is_replaced) {
    phase_ = Phase::kEnded;
    reason_ = Reason::kReplaced;
    return;
  }
  if (phase_ == Phase::kRollingBack) {
    if (was_just_set) deadline_ = now + kRollbackWait;
    if (snapshot.is_applied || now >= deadline_) phase_ = Phase::kEnded;
    return;
  }
  if (phase_ == Phase::kApplying && snapshot.is_applied) {
    phase_ = Phase::kHolding;
    stretch_since_ = now;
    hold_until_ = now + (plan_.is_rerun ? std::max(plan_.hold, kCountedWithin) : plan_.hold);
    deadline_ = hold_until_ + plan_.timeout;
    if (plan_.has_check) check_.due_at = earlier(now + kFirstCheckAfter, hold_until_);
  }
  if (!snapshot.sidecars.empty()) take_sample(now, snapshot);
  if (switch_.is_evident()) return roll_back(Reason::kSwitch);
  if (outage_.excuses(now)) return sit_out_outage(now, snapshot);
  // Extend the hold while new tasks are still missing after an outage, so that they are watched once they return.
  if (outage_.has_seen_outage() && now < deadline_ && any_sidecar(snapshot, lacks_new_tasks))
    hold_until_ = std::max(hold_until_, now + kWatchedAfterOutage);
  if (follow_accusation(now, snapshot)) return;
  if (!snapshot.sidecars.empty() && begin_trial_if_needed(now, snapshot)) return;
  reason_ = is_in_trial() ? check_trial(now) : check_step(now, snapshot);
  if (reason_ == Reason::kDone && step_ + 1 < plan_.steps.size()) return begin_step(now, step_ + 1);
  if (reason_ == Reason::kDone) phase_ = Phase::kEnded;
  // The deadline does not cut short the --check command or the hold after a trial. Both have their own time limits.
  if (now >= deadline_ && reason_ >= Reason::kNotApplied && reason_ <= Reason::kTrial) end_at_deadline(now);
}

/// Pauses the rollout during an outage of both sides, and discards the faults that the outage may have caused. These
/// include faults from just before it was recognised, when only the new side may have been failing.
void Rollout::sit_out_outage(Instant now, const RolloutSnapshot& snapshot) {
  accusation_.reset();
  symptom_.reset();
  unhealthy_since_ = kNever;
  for (Counter& counter : counters_) counter.in_step = {};
  if (check_.has_failed) check_ = {.due_at = now};
  check_.is_excused = true;
  // Start a trial, because only requests to the old side can show when the outage ends.
  if (judge_.do_new_requests_fail() && can_try_old_side(now, snapshot)) begin_trial(now, 0);
  if (is_in_trial()) {
    judge_.begin(Period::kStep);
    begin_stretch(now);
  }
  trial_.saw_outage = true;
  hold_until_ = std::max(hold_until_, now + kWatchedAfterOutage);
  reason_ = Reason::kCommonOutage;
  if (now < deadline_) return;
  // The step has timed out during the outage. Roll back if only old tasks still work, because the new tasks may have
  // caused the outage by dying and so overloading the old ones.
  const auto has_only_old = [](const SidecarSnapshot& sidecar) {
    return sidecar.new_side.working() == 0 && sidecar.old_side.working() > sidecar.old_side.failing;
  };
  any_sidecar(snapshot, has_only_old) ? roll_back(Reason::kNoHealthyTask) : end_at_deadline(now);
}

Duration Rollout::wait_for_old_side(Reason fault, const RolloutSnapshot& snapshot) const {
  if (!plan_.has_old_tasks || fault == Reason::kHangs) return {};
  if (fault == Reason::kWorse) {
    // Wait only if the symptom is errors, which are detected quickly. Other symptoms, and verdicts during a trial, take
    // so long to establish that a general outage would have reached the old side by then.
    return symptom_ == Symptom::kErrors && has_served_well_ && !is_in_trial() ? kAccusedOfErrorsFor : Duration{};
  }
  const bool is_spreading =
      any_sidecar(snapshot, [](const SidecarSnapshot& sidecar) { return sidecar.old_side.failing > 0; });
  return (is_spreading ? 2 : 1) * kAccusedFor - (fault == Reason::kNoHealthyTask ? kUnhealthyFor : Duration{});
}

bool Rollout::follow_accusation(Instant now, const RolloutSnapshot& snapshot) {
  Reason fault = snapshot.sidecars.empty() ? Reason::kHold : find_fault(now, snapshot);
  if (check_.has_failed && !accusation_) fault = Reason::kCheckFailed;
  if (fault != Reason::kHold && !accusation_) accusation_ = Accusation{fault, symptom_, now};
  if (!accusation_) return false;
  Accusation& first = *accusation_;
  // Errors cause a rollback after a shorter wait than a crash does, so errors that follow a crash can bring the
  // rollback forward. Their wait starts when they are detected, and not at the crash, so that a shared outage has time
  // to reach the old side too.
  if (fault == Reason::kWorse) first.worse_since = earlier(first.worse_since, now);
  const bool is_worse_due = fault == Reason::kWorse && now - first.worse_since >= wait_for_old_side(fault, snapshot);
  symptom_ = first.symptom;
  const bool is_due = is_worse_due || now - first.since >= wait_for_old_side(first.fault, snapshot);
  reason_ = Reason::kAccused;
  const bool may_be_outage = outage_.do_both_fail() && !snapshot.sidecars.empty();
  if (is_due && !may_be_outage) {
    roll_back(first.fault);
  } else if (can_try_old_side(now, snapshot)) {
    begin_trial(now, 0);
  }
  return true;
}

void Rollout::end_at_deadline(Instant now) {
  // At the timeout, roll back if the new side is currently worse, or if its errors were too sparse for a verdict but
  // add up to too many over the whole step.
  std::optional<Symptom> symptom = has_control_ ? judge_.clearly_worse({.time = kTrialStretch}) : std::nullopt;
  const bool has_lasted = plan_.timeout >= kLastingErrors && counts_.new_side.requests >= plan_.min_requests;
  if (!symptom && has_lasted) symptom = judge_.rejected();
  // Do not leave failing requests with the route options of an unproven version. The rollout ends once 75% is set.
  if (!symptom && amount() == kWhole && plan_.has_old_tasks && judge_.do_new_requests_fail())
    return begin_trial(now, 0);
  phase_ = Phase::kEnded;
  if (!symptom) return;
  symptom_ = symptom;
  roll_back(Reason::kWorse);
}

Rollout::Counter& Rollout::counter_of(const SidecarSnapshot& sidecar) {
  for (Counter& counter : counters_) {
    if (counter.sidecar == sidecar.name) return counter;
  }
  // Store an id that cannot match, so that the first reading serves only as the baseline. That reading may include
  // requests from an earlier rollout with the same shares.
  return counters_.emplace_back(Counter{sidecar.name, ~sidecar.counting_id, {}, {}});
}

void Rollout::take_sample(Instant now, const RolloutSnapshot& snapshot) {
  Sample sample{.ended = {}, .is_counted = false};
  for (const SidecarSnapshot& sidecar : snapshot.sidecars) {
    Counter& counter = counter_of(sidecar);
    const SideCounts last = std::exchange(counter.last, {sidecar.new_side.counts, sidecar.old_side.counts});
    sample.new_in_flight += sidecar.new_side.in_flight;
    sample.old_in_flight += sidecar.old_side.in_flight;
    if (std::exchange(counter.id, sidecar.counting_id) != sidecar.counting_id) continue;
    const SideCounts ended{counter.last.new_side.since(last.new_side), counter.last.old_side.since(last.old_side)};
    counter.in_step += ended;
    sample.ended += ended;
    sample.is_counted = true;
  }
  counts_ += sample.ended;
  trial_.counts += sample.ended;
  in_flight_ = sample.new_in_flight;
  // A trial may bring the old side almost no requests, because clients with a sticky cookie ignore the weights.
  const bool is_trial_in_vain =
      is_in_trial() && trial_.counts.new_side.requests > 20 * (trial_.counts.old_side.requests + 1);
  const auto has_old_share = [](const SidecarSnapshot& sidecar) {
    return sidecar.old_side.possible >= kControlShareMin;
  };
  sample.has_control = has_control_ = !is_trial_in_vain && any_sidecar(snapshot, has_old_share);
  sample.span = now - std::exchange(snapshot_at_, now);
  sample.is_excused = outage_.excuses(now);
  judge_.add(sample);
  has_served_well_ = has_served_well_ || (sample.ended.new_side.requests > 0 && sample.ended.new_side.failures == 0);
  outage_.on_snapshot(now, snapshot, sample.ended, judge_, accusation_.has_value());
  if (snapshot.is_applied && (sample.ended.new_side.requests > 0 || outage_.do_both_fail()))
    switch_.on_poll(sample.span, outage_.do_both_fail() || judge_.do_new_requests_fail());
  if (outage_.excuses(now) && !sample.is_excused) judge_.rewind();
  if (outage_.do_both_fail() || outage_.excuses(now) || accusation_) hold_until_ += sample.span;
}

Rollout::Reason Rollout::find_fault_of_tasks(Instant now, const RolloutSnapshot& snapshot) {
  const bool has_task = any_sidecar(snapshot, [](const SidecarSnapshot& sidecar) {
    return sidecar.new_side.working() + sidecar.new_side.ejected > 0;
  });
  unhealthy_since_ = has_task ? kNever : earlier(unhealthy_since_, now);
  if (!has_task && now - unhealthy_since_ >= kUnhealthyFor) return Reason::kNoHealthyTask;
  for (const SidecarSnapshot& sidecar : snapshot.sidecars) {
    const SideCounts& seen = counter_of(sidecar).in_step;
    const std::uint64_t allowed = crashes_allowed(plan_.limits, sidecar, seen.old_side.crashes);
    if (has_task && plan_.limits.counts_crashes && seen.new_side.crashes > allowed) return Reason::kCrashes;
    // Require half as many ejections (removals from rotation for failing requests) as there are new tasks, because a
    // single task may just be on a bad host.
    const std::uint64_t ejections =
        seen.new_side.ejections - std::min(seen.new_side.ejections, seen.new_side.cold_ejections);
    if (ejections > 0 && 2 * ejections >= sidecar.new_side.tasks) return Reason::kEjected;
  }
  return Reason::kHold;
}

Rollout::Reason Rollout::find_fault(Instant now, const RolloutSnapshot& snapshot) {
  const SidecarSnapshot& any = snapshot.sidecars[0];
  const bool may_be_cold = step_ == 0 && !plan_.is_rerun;
  symptom_ = judge_.clearly_worse({may_be_cold ? std::clamp(plan_.hold, kSlowFor, kColdStartMax) : kSlowFor,
                                   std::min(kColdRequestsPerTask * any.new_side.tasks, kColdRequestsMax)});
  if (symptom_) return Reason::kWorse;
  const Duration limit = std::max(has_control_ ? kStalledFor : kStalledAloneFor,
                                  kStalledPerTask * (any.new_side.tasks + any.old_side.tasks));
  // Without old tasks to compare with, hanging requests cannot be told from requests that are meant to stay open.
  if (plan_.has_old_tasks && judge_.pace().stalled_for() >= limit) return Reason::kHangs;
  return find_fault_of_tasks(now, snapshot);
}

bool Rollout::can_try_old_side(Instant now, const RolloutSnapshot& snapshot) const {
  // Old tasks that stand in at 100% have the new version's route options, so their failures prove no outage.
  const bool has_control = has_control_ && !(amount() == kWhole && outage_.do_both_fail());
  if (has_control || amount() <= kTrialAmount || phase_ != Phase::kHolding || now >= deadline_) return false;
  return any_sidecar(snapshot, [](const SidecarSnapshot& sidecar) { return sidecar.old_side.healthy > 0; });
}

void Rollout::begin_trial(Instant now, std::uint32_t relapses) {
  switch_.on_return(amount() == kWhole && judge_.do_new_requests_fail() && judge_.do_old_requests_fail());
  trial_ = {.since = now, .counts = {}, .relapses = relapses};
  begin_stretch(now);
  must_set_rule_ = true;
}

bool Rollout::begin_trial_if_needed(Instant now, const RolloutSnapshot& snapshot) {
  if (!can_try_old_side(now, snapshot)) return false;
  symptom_ = judge_.worse_for(kTroubleBeforeTrial);
  // If the very first step is above 75%, the old side has no history. A trial is then needed to judge even a few bad
  // requests.
  if (!symptom_ && step_ == 0 && trial_.ended_at == kNever && reason_ == Reason::kInDoubt) {
    symptom_ = judge_.beyond_margin(Period::kStep);
  }
  if (!symptom_ && judge_.pace().stalled_for() < kCountedWithin) return false;
  const bool is_relapse = !trial_.saw_outage && trial_.ended_at != kNever && now - trial_.ended_at <= kRelapseWithin;
  begin_trial(now, is_relapse ? trial_.relapses + 1 : 0);
  reason_ = Reason::kTrial;
  // Failures that return after every trial mean that the new side can handle 75% of the load, but no more.
  if (trial_.relapses >= kRelapsesMax) roll_back(symptom_ ? Reason::kWorse : Reason::kHangs);
  return true;
}

Rollout::Reason Rollout::check_trial(Instant now) {
  if (judge_.is_common_outage()) {
    trial_.saw_outage = true;
    judge_.begin(Period::kStep);
    begin_stretch(now);
    return Reason::kCommonOutage;
  }
  const bool has_enough =
      judge_.requests(Period::kStretch) >= static_cast<double>(std::min(plan_.min_requests, kTrialRequests));
  if (now - stretch_since_ < kTrialStretch || !(has_enough || judge_.pace().has_long_requests())) return Reason::kTrial;
  const bool is_well =
      !judge_.in_doubt() && !judge_.beyond_margin(Period::kStretch) && judge_.pace().stalled_for() == Duration{};
  begin_stretch(now);
  if (!is_well) return Reason::kTrial;
  trial_.since = kNever;
  trial_.ended_at = now;
  switch_.on_switch();
  hold_until_ = std::max(hold_until_, now + kRelapseWithin);
  must_set_rule_ = true;
  return Reason::kHold;
}

Rollout::Reason Rollout::check_step(Instant now, const RolloutSnapshot& snapshot) {
  if (!snapshot.is_applied) return Reason::kNotApplied;
  if (now < hold_until_) return Reason::kHold;
  if (any_sidecar(snapshot, lacks_new_tasks)) return Reason::kNotHealthy;
  if (const Reason reason = check_requests(now); reason != Reason::kDone) return reason;
  const bool awaits_check = plan_.has_check && (!check_.is_final || check_.running_since != kNever);
  return awaits_check ? Reason::kAwaitsCheck : Reason::kDone;
}

Rollout::Reason Rollout::check_requests(Instant now) {
  if (judge_.is_common_outage()) return Reason::kCommonOutage;
  // Long-lived requests, such as streams and WebSockets, count as soon as their response headers have arrived.
  const auto open =
      static_cast<double>(judge_.pace().has_long_requests() ? std::min(in_flight_, counts_.new_side.timed) : 0);
  const auto needed = static_cast<double>(plan_.min_requests);
  // If the new side already had 100% when the command started (a rerun), no traffic shifts. The step may then pass
  // without the minimum number of requests.
  const bool is_idle = counts_.new_side.requests + in_flight_ == 0;
  const bool is_excused = plan_.is_rerun && (is_idle || now >= deadline_);
  if (judge_.requests(Period::kStep) + open < needed && !is_excused) return Reason::kFewRequests;
  symptom_ = judge_.beyond_margin(Period::kStep);
  if (symptom_ && now - stretch_since_ >= plan_.hold && judge_.requests(Period::kStretch) >= needed) {
    symptom_ = judge_.beyond_margin(Period::kStretch);
    if (symptom_) begin_stretch(now);
  }
  if (!symptom_) symptom_ = judge_.in_doubt();
  const bool is_stalled =
      judge_.pace().stalled_for() >= kCountedWithin && (plan_.has_old_tasks || counts_.new_side.timed == 0);
  return symptom_ || is_stalled ? Reason::kInDoubt : Reason::kDone;
}

}  // namespace shoal::share
