#include "share/rollout.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "share/rule.h"

namespace shoal::share {
namespace {

constexpr Duration kRollbackWait = 10s;
constexpr Duration kLastingErrors = 1min;  // Longer than one burst.
constexpr Duration kUnhealthyFor = 3s;     // Longer than a reload of HAProxy hides servers.
constexpr std::uint32_t kControlShareMin = kWhole / 4;
// The new side hangs if so many requests wait and none is answered for the longest of these times.
constexpr std::uint32_t kStalledRequestsMin = 3;
constexpr Duration kStalledFor = 10s;
constexpr Duration kStalledAloneFor = 20s;  // Without an old side that shows a common cause.
constexpr Duration kStalledPerTask = 20ms;  // A sidecar reads the counters of many servers less often.
constexpr double kStalledResponseTimes = 20;

bool has_fallen(const Counts& from, const Counts& to) {
  return to.requests < from.requests || to.failures < from.failures;
}

Counts counts_between(const Counts& from, const Counts& to) {
  const std::uint64_t requests = to.requests - from.requests;
  return {requests, std::min(requests, to.failures - from.failures)};
}

bool lacks_healthy_task(const SidecarLook& sidecar) { return sidecar.new_healthy == 0; }

/// For how long `is_so` has held, by its own `since`.
Duration lasted(Instant now, bool is_so, Instant& since) {
  since = is_so ? earlier(since, now) : kNever;
  return is_so ? now - since : Duration{};
}

}  // namespace

Rollout::Rollout(RolloutPlan plan, Instant now)
    : plan_(std::move(plan)), judge_(plan_.earlier), looked_at_(now), sampled_at_(now) {
  SHOAL_ASSERT(!plan_.steps.empty());
  begin_step(now, 0);
}

const std::string& Rollout::rule() const { return has_failed_ ? plan_.rollback_rule : plan_.steps[step_].rule; }

void Rollout::begin_step(Instant now, std::size_t step) {
  step_ = step;
  phase_ = Phase::kApplying;
  reason_ = Reason::kNotApplied;
  must_set_rule_ = true;
  deadline_ = now + plan_.hold + plan_.timeout;
  counters_.clear();
  passed_counts_ = std::exchange(counts_, {});
  stretch_ = {};
}

void Rollout::roll_back(Reason fault) {
  phase_ = Phase::kRollingBack;
  reason_ = fault;
  has_failed_ = must_set_rule_ = true;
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
    held_since_ = stretch_since_ = now;
    deadline_ = now + plan_.hold + plan_.timeout;
  }
  if (const Reason fault = find_fault(now, look); fault != Reason::kHold) return roll_back(fault);
  reason_ = check_step(now, look);
  // Errors that never came densely enough for an alarm, but have lasted through the whole timeout.
  const bool has_lasted =
      now >= deadline_ && plan_.timeout >= kLastingErrors && counts_.new_side.requests >= plan_.min_requests;
  if (reason_ != Reason::kDone && has_lasted && judge_.rejects(counts_)) return roll_back(Reason::kErrors);
  if (reason_ == Reason::kDone && step_ + 1 < plan_.steps.size()) return begin_step(now, step_ + 1);
  if (reason_ == Reason::kDone || now >= deadline_) phase_ = Phase::kEnded;
}

SideCounts Rollout::take_sample(const RolloutLook& look) {
  SideCounts sample;
  for (const SidecarLook& sidecar : look.sidecars) {
    auto last = std::find_if(counters_.begin(), counters_.end(),
                             [&sidecar](const Counter& counter) { return counter.sidecar == sidecar.name; });
    // A first reading only sets the base: it may hold requests of an earlier attempt with the same rule.
    if (last == counters_.end()) {
      last = counters_.insert(last, {sidecar.name, 0, {}, 0, 0});
    } else if (last->id == sidecar.counting_id && !has_fallen(last->counts.new_side, sidecar.counts.new_side) &&
               !has_fallen(last->counts.old_side, sidecar.counts.old_side)) {
      sample += {counts_between(last->counts.new_side, sidecar.counts.new_side),
                 counts_between(last->counts.old_side, sidecar.counts.old_side)};
      last->ejections_seen += sidecar.new_ejections - std::min(sidecar.new_ejections, last->ejections);
    }
    last->id = sidecar.counting_id;
    last->counts = sidecar.counts;
    last->ejections = sidecar.new_ejections;
    // One of many tasks may have a bad host.
    is_ejected_ = is_ejected_ || (last->ejections_seen > 0 && 2 * last->ejections_seen >= sidecar.new_tasks);
  }
  return sample;
}

Rollout::Reason Rollout::find_fault(Instant now, const RolloutLook& look) {
  if (look.sidecars.empty()) return Reason::kHold;
  const bool has_control = std::any_of(look.sidecars.begin(), look.sidecars.end(), [](const SidecarLook& sidecar) {
    return sidecar.old_possible >= kControlShareMin;
  });
  const SideCounts sample = take_sample(look);
  counts_ += sample;
  stretch_ += sample;
  judge_.add(sample, now - sampled_at_, has_control);
  if (sample.new_side.requests > 0) sampled_at_ = now;
  if (judge_.is_clearly_worse()) return Reason::kErrors;
  if (is_ejected_) return Reason::kEjected;
  const bool is_unhealthy = std::all_of(look.sidecars.begin(), look.sidecars.end(), lacks_healthy_task);
  if (lasted(now, is_unhealthy, unhealthy_since_) >= kUnhealthyFor) return Reason::kNoHealthyTask;
  return hangs(now, look, sample, has_control) ? Reason::kHangs : Reason::kHold;
}

bool Rollout::hangs(Instant now, const RolloutLook& look, const SideCounts& sample, bool has_control) {
  std::uint64_t new_waiting = 0;
  std::uint64_t old_waiting = 0;
  Duration limit = has_control ? kStalledFor : kStalledAloneFor;
  for (const SidecarLook& sidecar : look.sidecars) {
    new_waiting += sidecar.new_unanswered;
    old_waiting += sidecar.old_unanswered;
    limit = std::max(limit, kStalledPerTask * (sidecar.new_tasks + sidecar.old_tasks));
  }
  const Duration span = now - std::exchange(looked_at_, now);
  if (has_control || old_requests_ == 0) {
    old_waiting_ms_ += static_cast<double>(old_waiting) * static_cast<double>(to_ms(span));
    old_requests_ += sample.old_side.requests;
  }
  const auto is_stalled = [](const Counts& ended, std::uint64_t waiting) {
    return ended.requests == ended.failures && waiting >= kStalledRequestsMin;
  };
  const bool is_common = has_control && is_stalled(sample.old_side, old_waiting);
  const Duration stalled = lasted(now, is_stalled(sample.new_side, new_waiting) && !is_common, stalled_since_);
  // Long requests are no hang where the old side has them too.
  const double old_response_ms = old_waiting_ms_ / static_cast<double>(std::max<std::uint64_t>(old_requests_, 1));
  return stalled >= limit && static_cast<double>(to_ms(stalled)) >= kStalledResponseTimes * old_response_ms;
}

Rollout::Reason Rollout::check_step(Instant now, const RolloutLook& look) {
  if (!look.is_applied) return Reason::kNotApplied;
  if (now - held_since_ < plan_.hold) return Reason::kHold;
  if (std::any_of(look.sidecars.begin(), look.sidecars.end(), lacks_healthy_task)) return Reason::kNotHealthy;
  if (counts_.new_side.requests < plan_.min_requests) return Reason::kFewRequests;
  const bool is_stretch_over = now - stretch_since_ >= plan_.hold && stretch_.new_side.requests >= plan_.min_requests;
  if (judge_.tolerates(counts_) || (is_stretch_over && judge_.tolerates(stretch_))) {
    // One look without an answer is normal: the sidecars read their counters at their own pace.
    const bool is_stalling = stalled_since_ != kNever && now - stalled_since_ >= kStalledFor / 4;
    return judge_.is_in_doubt() || is_stalling ? Reason::kInDoubt : Reason::kDone;
  }
  if (is_stretch_over) {
    stretch_ = {};
    stretch_since_ = now;
  }
  return Reason::kInDoubt;
}

}  // namespace shoal::share
