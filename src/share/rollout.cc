#include "share/rollout.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace shoal::share {
namespace {

using Period = Judge::Period;

constexpr Duration kRollbackWait = 10s;
constexpr Duration kLastingErrors = 1min;  // Longer than one burst.
constexpr Duration kUnhealthyFor = 3s;     // Longer than a reload of HAProxy hides servers.
constexpr Duration kCountedWithin = 3s;    // The sidecars read their counters at their own pace.
// Whole weights do not give a quarter exactly.
constexpr std::uint32_t kControlShareMin = kWhole - Rollout::kTrialAmount - 100;

// The new side hangs if it is stalled for the longest of these times.
constexpr Duration kStalledFor = 10s;
constexpr Duration kStalledAloneFor = 20s;  // Without an old side that shows a common cause.
constexpr Duration kStalledPerTask = 20ms;  // A sidecar reads the counters of many servers less often.

constexpr Duration kSlowFor = 15s;
constexpr Duration kColdStartMax = 1min;
constexpr double kColdRequestsPerTask = 10;
constexpr double kColdRequestsMax = 500;

constexpr Duration kTroubleBeforeTrial = 2s;
constexpr Duration kTrialStretch = 5s;
constexpr std::uint64_t kTrialRequests = 50;
constexpr Duration kRelapseWithin = 10s;
constexpr std::uint32_t kRelapsesMax = 2;

// An accusation waits so long for the old side to fail too. A task that is out of rotation harms nobody meanwhile, but
// errors reach clients, and have already lasted for some seconds.
constexpr Duration kAccusedFor = 10s;
constexpr Duration kAccusedOfErrorsFor = 3s;
constexpr Duration kWatchedAfterOutage = 5s;

constexpr Duration kFirstCheckAfter = 10s;
constexpr Duration kCheckEvery = 30s;

template <typename Fits>
bool any_sidecar(const RolloutLook& look, const Fits& fits) {
  return std::any_of(look.sidecars.begin(), look.sidecars.end(), fits);
}

bool lacks_new_tasks(const SidecarLook& sidecar) {
  return 2 * sidecar.new_side.working() < std::max(sidecar.new_side.tasks, 1U);
}

/// What the old tasks do as well is no fault of the new ones.
std::uint64_t crashes_allowed(const Limits& limits, const SidecarLook& sidecar, std::uint64_t old_crashes) {
  const std::uint64_t old_tasks = std::max(sidecar.old_side.tasks, 1U);
  return limits.crashes.value_or(sidecar.new_side.tasks / 10) +
         (2 * old_crashes * sidecar.new_side.tasks + old_tasks - 1) / old_tasks;
}

}  // namespace

Rollout::Rollout(RolloutPlan plan, Instant now)
    : plan_(std::move(plan)), judge_(plan_.limits, plan_.earlier), looked_at_(now) {
  SHOAL_ASSERT(!plan_.steps.empty());
  if (!plan_.has_old_tasks) judge_.expect_little();
  begin_step(now, 0);
}

std::uint16_t Rollout::amount() const { return has_failed_ ? 0 : is_in_trial() ? kTrialAmount : plan_.steps[step_]; }

std::uint64_t Rollout::crashes() const {
  std::uint64_t most = 0;  // Every sidecar sees the same ones.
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

void Rollout::on_look(Instant now, const RolloutLook& look) {
  SHOAL_ASSERT(phase_ != Phase::kEnded);
  const bool was_just_set = std::exchange(must_set_rule_, false);
  if (look.is_replaced) {
    phase_ = Phase::kEnded;
    reason_ = Reason::kReplaced;
    return;
  }
  if (phase_ == Phase::kRollingBack) {
    if (was_just_set) deadline_ = now + kRollbackWait;
    if (look.is_applied || now >= deadline_) phase_ = Phase::kEnded;
    return;
  }
  if (phase_ == Phase::kApplying && look.is_applied) {
    phase_ = Phase::kHolding;
    stretch_since_ = now;
    hold_until_ = now + (plan_.is_rerun ? std::max(plan_.hold, kCountedWithin) : plan_.hold);
    deadline_ = hold_until_ + plan_.timeout;
    if (plan_.has_check) check_.due_at = earlier(now + kFirstCheckAfter, hold_until_);
  }
  if (!look.sidecars.empty()) take_sample(now, look);
  if (outage_.excuses(now)) return sit_out_outage(now, look);
  // New tasks that an outage has kept away have yet to show that they work.
  if (outage_.has_seen_outage() && now < deadline_ && any_sidecar(look, lacks_new_tasks))
    hold_until_ = std::max(hold_until_, now + kWatchedAfterOutage);
  if (follow_accusation(now, look)) return;
  if (!look.sidecars.empty() && begin_trial_if_needed(now, look)) return;
  reason_ = is_in_trial() ? check_trial(now) : check_step(now, look);
  if (reason_ == Reason::kDone && step_ + 1 < plan_.steps.size()) return begin_step(now, step_ + 1);
  if (reason_ == Reason::kDone) phase_ = Phase::kEnded;
  // The check has a deadline of its own, and so has the hold after a trial.
  if (now >= deadline_ && reason_ >= Reason::kNotApplied && reason_ <= Reason::kTrial) end_at_deadline();
}

/// Forgets what the outage may have caused, including its first seconds, in which only the new side may have failed.
void Rollout::sit_out_outage(Instant now, const RolloutLook& look) {
  accusation_.reset();
  symptom_.reset();
  unhealthy_since_ = kNever;
  for (Counter& counter : counters_) counter.in_step = {};
  if (check_.has_failed) check_ = {.due_at = now};
  check_.is_excused = true;
  // Only requests to the old side can show when the outage ends.
  if (judge_.do_new_requests_fail() && can_try_old_side(now, look)) begin_trial(now, 0);
  if (is_in_trial()) {
    judge_.begin(Period::kStep);
    begin_stretch(now);
  }
  trial_.saw_outage = true;
  hold_until_ = std::max(hold_until_, now + kWatchedAfterOutage);
  reason_ = Reason::kCommonOutage;
  if (now < deadline_) return;
  // The new tasks may have caused the outage, by dying and leaving all requests to the old ones.
  const auto has_only_old = [](const SidecarLook& sidecar) {
    return sidecar.new_side.working() == 0 && sidecar.old_side.working() > sidecar.old_side.failing;
  };
  any_sidecar(look, has_only_old) ? roll_back(Reason::kNoHealthyTask) : end_at_deadline();
}

Duration Rollout::wait_for_old_side(Reason fault, const RolloutLook& look) const {
  if (!plan_.has_old_tasks || fault == Reason::kHangs) return {};
  if (fault == Reason::kWorse) {
    // The other symptoms, and a trial, take long enough by themselves.
    return symptom_ == Symptom::kErrors && has_served_well_ && !is_in_trial() ? kAccusedOfErrorsFor : Duration{};
  }
  const bool is_spreading = any_sidecar(look, [](const SidecarLook& sidecar) { return sidecar.old_side.failing > 0; });
  return (is_spreading ? 2 : 1) * kAccusedFor - (fault == Reason::kNoHealthyTask ? kUnhealthyFor : Duration{});
}

bool Rollout::follow_accusation(Instant now, const RolloutLook& look) {
  Reason fault = look.sidecars.empty() ? Reason::kHold : find_fault(now, look);
  if (check_.has_failed && !accusation_) fault = Reason::kCheckFailed;
  if (fault != Reason::kHold && !accusation_) accusation_ = Accusation{fault, symptom_, now};
  if (!accusation_) return false;
  const Accusation first = *accusation_;
  // A later fault can hasten the verdict, as when a crash is followed by errors.
  const Duration wait_of_latest = fault == Reason::kWorse ? wait_for_old_side(fault, look) : Duration::max();
  symptom_ = first.symptom;
  reason_ = Reason::kAccused;
  const bool may_be_outage = outage_.do_both_fail() && !look.sidecars.empty();
  if (now - first.since >= std::min(wait_of_latest, wait_for_old_side(first.fault, look)) && !may_be_outage) {
    roll_back(first.fault);
  } else if (can_try_old_side(now, look)) {
    begin_trial(now, 0);
  }
  return true;
}

void Rollout::end_at_deadline() {
  // Trouble that is still there, or errors that never came densely but have lasted through the whole timeout.
  std::optional<Symptom> symptom = has_control_ ? judge_.clearly_worse({.time = kTrialStretch}) : std::nullopt;
  const bool has_lasted = plan_.timeout >= kLastingErrors && counts_.new_side.requests >= plan_.min_requests;
  if (!symptom && has_lasted) symptom = judge_.rejected();
  phase_ = Phase::kEnded;
  if (!symptom) return;
  symptom_ = symptom;
  roll_back(Reason::kWorse);
}

Rollout::Counter& Rollout::counter_of(const SidecarLook& sidecar) {
  for (Counter& counter : counters_) {
    if (counter.sidecar == sidecar.name) return counter;
  }
  // A first reading only sets the base: it may hold requests of an earlier attempt with the same rule.
  return counters_.emplace_back(Counter{sidecar.name, ~sidecar.counting_id, {}, {}});
}

void Rollout::take_sample(Instant now, const RolloutLook& look) {
  Sample sample{.ended = {}, .is_counted = false};
  for (const SidecarLook& sidecar : look.sidecars) {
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
  // Clients with a cookie do not go back to the old side, whatever its weight.
  const bool is_trial_in_vain =
      is_in_trial() && trial_.counts.new_side.requests > 20 * (trial_.counts.old_side.requests + 1);
  const auto has_old_share = [](const SidecarLook& sidecar) { return sidecar.old_side.possible >= kControlShareMin; };
  sample.has_control = has_control_ = !is_trial_in_vain && any_sidecar(look, has_old_share);
  sample.span = now - std::exchange(looked_at_, now);
  sample.is_excused = outage_.excuses(now);
  judge_.add(sample);
  has_served_well_ = has_served_well_ || (sample.ended.new_side.requests > 0 && sample.ended.new_side.failures == 0);
  outage_.on_look(now, look, sample.ended, judge_, accusation_.has_value());
  if (outage_.excuses(now) && !sample.is_excused) judge_.rewind();
  if (outage_.do_both_fail() || outage_.excuses(now) || accusation_) hold_until_ += sample.span;
}

Rollout::Reason Rollout::find_fault_of_tasks(Instant now, const RolloutLook& look) {
  const bool has_task = any_sidecar(
      look, [](const SidecarLook& sidecar) { return sidecar.new_side.working() + sidecar.new_side.ejected > 0; });
  unhealthy_since_ = has_task ? kNever : earlier(unhealthy_since_, now);
  if (!has_task && now - unhealthy_since_ >= kUnhealthyFor) return Reason::kNoHealthyTask;
  for (const SidecarLook& sidecar : look.sidecars) {
    const SideCounts& seen = counter_of(sidecar).in_step;
    const std::uint64_t allowed = crashes_allowed(plan_.limits, sidecar, seen.old_side.crashes);
    if (has_task && plan_.limits.counts_crashes && seen.new_side.crashes > allowed) return Reason::kCrashes;
    // One of many tasks may have a bad host.
    const std::uint64_t ejections =
        seen.new_side.ejections - std::min(seen.new_side.ejections, seen.new_side.cold_ejections);
    if (ejections > 0 && 2 * ejections >= sidecar.new_side.tasks) return Reason::kEjected;
  }
  return Reason::kHold;
}

Rollout::Reason Rollout::find_fault(Instant now, const RolloutLook& look) {
  const SidecarLook& any = look.sidecars[0];
  const bool may_be_cold = step_ == 0 && !plan_.is_rerun;
  symptom_ = judge_.clearly_worse({may_be_cold ? std::clamp(plan_.hold, kSlowFor, kColdStartMax) : kSlowFor,
                                   std::min(kColdRequestsPerTask * any.new_side.tasks, kColdRequestsMax)});
  if (symptom_) return Reason::kWorse;
  const Duration limit = std::max(has_control_ ? kStalledFor : kStalledAloneFor,
                                  kStalledPerTask * (any.new_side.tasks + any.old_side.tasks));
  // Without old tasks nothing tells whether the service's requests are meant to stay open.
  if (plan_.has_old_tasks && judge_.pace().stalled_for() >= limit) return Reason::kHangs;
  return find_fault_of_tasks(now, look);
}

bool Rollout::can_try_old_side(Instant now, const RolloutLook& look) const {
  if (has_control_ || amount() <= kTrialAmount || phase_ != Phase::kHolding || now >= deadline_) return false;
  return any_sidecar(look, [](const SidecarLook& sidecar) { return sidecar.old_side.healthy > 0; });
}

void Rollout::begin_trial(Instant now, std::uint32_t relapses) {
  trial_ = {.since = now, .counts = {}, .relapses = relapses};
  begin_stretch(now);
  must_set_rule_ = true;
}

bool Rollout::begin_trial_if_needed(Instant now, const RolloutLook& look) {
  if (!can_try_old_side(now, look)) return false;
  symptom_ = judge_.worse_for(kTroubleBeforeTrial);
  // If nothing is known of the old side, even a few bad requests cannot be judged without it.
  if (!symptom_ && step_ == 0 && trial_.ended_at == kNever && reason_ == Reason::kInDoubt) {
    symptom_ = judge_.beyond_margin(Period::kStep);
  }
  if (!symptom_ && judge_.pace().stalled_for() < kCountedWithin) return false;
  const bool is_relapse = !trial_.saw_outage && trial_.ended_at != kNever && now - trial_.ended_at <= kRelapseWithin;
  begin_trial(now, is_relapse ? trial_.relapses + 1 : 0);
  reason_ = Reason::kTrial;
  // The new side can carry three quarters of the requests, and no more.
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
  hold_until_ = std::max(hold_until_, now + kRelapseWithin);
  must_set_rule_ = true;
  return Reason::kHold;
}

Rollout::Reason Rollout::check_step(Instant now, const RolloutLook& look) {
  if (!look.is_applied) return Reason::kNotApplied;
  if (now < hold_until_) return Reason::kHold;
  if (any_sidecar(look, lacks_new_tasks)) return Reason::kNotHealthy;
  if (const Reason reason = check_requests(now); reason != Reason::kDone) return reason;
  const bool awaits_check = plan_.has_check && (!check_.is_final || check_.running_since != kNever);
  return awaits_check ? Reason::kAwaitsCheck : Reason::kDone;
}

Rollout::Reason Rollout::check_requests(Instant now) {
  if (judge_.is_common_outage()) return Reason::kCommonOutage;
  // Streams and websockets count once they have been answered.
  const auto open =
      static_cast<double>(judge_.pace().has_long_requests() ? std::min(in_flight_, counts_.new_side.timed) : 0);
  const auto needed = static_cast<double>(plan_.min_requests);
  // A rerun raises no share, so it needs no proof.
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
