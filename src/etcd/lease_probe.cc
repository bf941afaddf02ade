#include "etcd/lease_probe.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"

namespace shoal::etcd {
namespace {

// The poll interval is a tenth of the time spent waiting for a renewal, clamped to this range. A live holder is thus
// noticed quickly, while the lease of a dead holder puts little load on etcd.
constexpr Duration kPollGapMin = 300ms;
constexpr Duration kPollGapMax = 2s;
constexpr Duration kPollGapPerLease = 5ms;  // This limits polling to 200 calls a second, however many leases there are.
// The expiry time must move by more than this margin to count as a renewal, so that timing errors are not mistaken for
// renewals. A real renewal moves the expiry by about a third of the TTL, and etcd's shortest TTL is 2 s by default.
constexpr Duration kClockSlack = 250ms;
constexpr Duration kElectionTimeout = 1s;  // This is etcd's default.
// After a failed call, all polling backs off within this range. Shorter pauses add load to a failing etcd, and longer
// pauses delay the detection of renewals once it has recovered.
constexpr Duration kPauseAfterFailure = 2s;
constexpr Duration kPauseAfterFailureMax = 30s;
constexpr std::int64_t kRenewalsPerTtl = 3;  // etcd's own client renews a lease this often.
// A TTL above this many seconds is ignored, because a leader that has just stepped down reports 292 years.
constexpr std::int64_t kRemainingMax = 100'000'000;

}  // namespace

void LeaseProbe::add(Instant now, const Subject& subject) {
  const auto known = polls_.find(subject.id);
  if (known != polls_.end() && known->second.subject.since == subject.since) return;
  remove(subject.id);
  polls_[subject.id] = {.subject = subject, .at = now, .term = term_};
  next_at_ = now;
}

void LeaseProbe::remove(std::uint32_t id) {
  const auto known = polls_.find(id);
  if (known == polls_.end()) return;
  if (known->second.call != 0) {
    calls_.cancel(known->second.call);
    open_.erase(known->second.call);
    // Another poll may be waiting for the number of calls to drop below kCallsMax.
    next_at_ = earlier(next_at_, known->second.at);
  }
  polls_.erase(known);
}

void LeaseProbe::clear() {
  while (!polls_.empty()) remove(polls_.begin()->first);
  results_.clear();
  next_at_ = kNever;
}

bool LeaseProbe::take_result(Result& out) {
  if (results_.empty()) return false;
  out = results_.back();
  results_.pop_back();
  return true;
}

void LeaseProbe::on_deadline(Instant now) {
  if (now < next_deadline()) return;
  retry_at_ = next_at_ = kNever;
  while (open_.size() < kCallsMax) {
    Poll* first = nullptr;
    for (auto& [id, poll] : polls_) {
      if (poll.call == 0 && (first == nullptr || poll.at < first->at)) first = &poll;
    }
    if (first == nullptr) return;
    if (now >= first->at) {
      const std::string request = encode(LeaseTimeToLiveRequest{.id = first->subject.lease});
      first->call = calls_.start(now, Method::kLeaseTimeToLive, as_bytes(request), *this);
      first->at = first->call != 0 ? now : now + kPollGapMin;
    }
    if (first->call == 0) {
      next_at_ = first->at;
      return;
    }
    open_[first->call] = first;
  }
}

LeaseProbe::Poll* LeaseProbe::find(CallId call) {
  const auto found = open_.find(call);
  return found != open_.end() ? found->second : nullptr;
}

LeaseProbe::Finding LeaseProbe::judge(Instant now, Poll& poll, const LeaseTimeToLiveResponse& answer) {
  // A new leader extends all leases, which must not count as a renewal. A follower may still report the old term, so
  // `ttl >= granted_ttl` also counts as a sign of an election. A renewal does not cause that, because etcd rounds down:
  // a 10 s lease that was just renewed reports 9 s. A new leader adds its election timeout, and so reports 10 s.
  const bool is_new_term = poll.term != answer.header.raft_term;
  const bool is_believed = std::exchange(poll.seems_renewed, false) || now - poll.answered_at < kElectionTimeout;
  poll.term = answer.header.raft_term;
  poll.answered_at = now;
  poll.is_term_new = is_new_term;
  if (is_new_term || answer.ttl >= answer.granted_ttl) poll.expires_by = kNever;
  if (!is_new_term && answer.ttl >= 0 && answer.ttl <= kRemainingMax) {
    const Duration remaining = std::chrono::seconds(answer.ttl);
    // A TTL of 0 proves nothing, because etcd also reports 0 for a lease that has just expired.
    poll.seems_renewed = answer.ttl > 0 && poll.at + remaining - kClockSlack > poll.expires_by;
    if (poll.seems_renewed && is_believed) return Finding::kRenewed;
    poll.expires_by = earlier(poll.expires_by, now + remaining + 1s);
  }
  const bool is_long = answer.granted_ttl > kRenewalsPerTtl * (kLongWait / 1s);
  return is_long && now - poll.subject.since >= kLongWait ? Finding::kLongWait : Finding::kNotRenewed;
}

void LeaseProbe::on_message(Instant now, CallId call, Bytes message) {
  Poll* const poll = find(call);
  LeaseTimeToLiveResponse answer;
  if (poll == nullptr || poll->is_answered || !decode(message, answer) || answer.id != poll->subject.lease) return;
  poll->is_answered = true;
  term_ = answer.header.raft_term;
  results_.push_back({poll->subject, judge(now, *poll, answer)});
}

void LeaseProbe::on_end(Instant now, CallId call, const CallEnd&) {
  Poll* const poll = find(call);
  if (poll == nullptr) return;
  poll->call = 0;
  open_.erase(call);
  next_at_ = now;
  Duration gap = std::clamp((now - poll->subject.since) / 10, kPollGapMin, kPollGapMax);
  if (poll->seems_renewed) gap = kPollGapMin;
  // After a change of term, poll again at once. We cannot detect a renewal until we have a response to compare with.
  if (std::exchange(poll->is_term_new, false)) gap = {};
  poll->at = now + rng_.jittered(std::max(gap, kPollGapPerLease * static_cast<int>(polls_.size())));
  if (std::exchange(poll->is_answered, false)) {
    failures_ = 0;
  } else if (is_available()) {
    retry_at_ = now + rng_.jittered(wait_after(failures_++, kPauseAfterFailure, kPauseAfterFailureMax));
  }
}

}  // namespace shoal::etcd
