#include "etcd/lease_flags.h"

#include <algorithm>
#include <string>

#include "base/backoff.h"
#include "etcd/messages.h"

namespace shoal::etcd {
namespace {

// A flag (a lease without keys that serves as a signal) is polled every kPollGap for this long, which covers a drain's
// wait of at most 9 s for the sidecars. Afterwards, the slower intervals below reduce the load on etcd.
constexpr Duration kFlagIsNewFor = 10s;
// This must be short enough to catch Flag::kReadmit, which `shoal ready` raises for only 2 s.
constexpr Duration kOldWatchGap = 600ms;
// A flag that expires stays absent for up to about this long, until its owner polls it and raises it again. Other
// processes tolerate an absence of 5 s, so this must be shorter.
constexpr Duration kOldRaiseGap = 3s;
constexpr Duration kGapPerFlag = 2ms;  // This limits polling to 500 calls a second, however many flags there are.
// This caps the backoff after failed calls, and so the time until flags work again after an outage.
constexpr Duration kFlagPauseMax = 4s;

}  // namespace

LeaseFlags::~LeaseFlags() {
  for (const auto& [call, about] : open_) calls_.cancel(call);
}

void LeaseFlags::add(Instant now, Id id, Want want) {
  const auto [at, is_new] = flags_.try_emplace(id);
  Entry& entry = at->second;
  if (!is_new && entry.want == want) return;
  entry.want = want;
  entry.since = now;
  if (is_new || entry.due != kNever) schedule(id, entry, now);
  on_deadline(now);
}

void LeaseFlags::drop(Instant now, Id id) {
  const auto known = flags_.find(id);
  if (known == flags_.end()) return;
  if (known->second.want != Want::kWatch && known->second.want != Want::kLook) return add(now, id, Want::kLower);
  schedule(id, known->second, kNever);
  flags_.erase(known);
  std::erase_if(open_, [&](const auto& call) {
    if (call.second.id == id) calls_.cancel(call.first);
    return call.second.id == id;
  });
}

void LeaseFlags::schedule(Id id, Entry& entry, Instant due) {
  queue_.erase({std::exchange(entry.due, due), id});
  if (due != kNever) queue_.emplace(due, id);
}

bool LeaseFlags::take_result(Result& out) {
  if (results_.empty()) return false;
  out = results_.front();
  results_.pop_front();
  return true;
}

Instant LeaseFlags::next_deadline() const {
  return queue_.empty() || open_.size() >= calls_max_ ? kNever : queue_.begin()->first;
}

void LeaseFlags::on_deadline(Instant now) {
  while (now >= next_deadline()) {
    const Id id = queue_.begin()->second;
    Entry& entry = flags_[id];
    const std::int64_t lease = id.lease ^ static_cast<std::int64_t>(id.flag);
    Method method = Method::kLeaseTimeToLive;
    std::string request = encode(LeaseTimeToLiveRequest{.id = lease});
    if (entry.want == Want::kLower) {
      method = Method::kLeaseRevoke;
      request = encode(LeaseRevokeRequest{.id = lease});
    } else if ((entry.want == Want::kRaise || entry.want == Want::kPulse) && !entry.is_raised) {
      method = Method::kLeaseGrant;
      request = encode(LeaseGrantRequest{.ttl = kTtl / 1s, .id = lease});
    }
    const CallId call = calls_.start(now, method, as_bytes(request), *this);
    schedule(id, entry, call != 0 ? kNever : now + rng_.jittered(kPollGap));
    if (call != 0) open_[call] = {id, method};
  }
}

void LeaseFlags::on_message(Instant, CallId call, Bytes message) {
  const auto found = open_.find(call);
  if (found == open_.end() || found->second.method != Method::kLeaseTimeToLive) return;
  LeaseTimeToLiveResponse answer;
  found->second.has_lease = decode(message, answer) && answer.granted_ttl > 0;
}

void LeaseFlags::on_end(Instant now, CallId call, const CallEnd& end) {
  const auto ended = open_.extract(call);
  if (ended.empty()) return;
  const auto [id, method, has_lease] = ended.mapped();
  Entry& entry = flags_[id];
  if (entry.want == Want::kLower) {
    // A failed revocation is not retried, because the lease expires anyway.
    if (method == Method::kLeaseRevoke) return void(flags_.erase(id));
    return schedule(id, entry, now);
  }
  const bool is_grant = method == Method::kLeaseGrant;
  // A grant fails with kFailedPrecondition if the lease already exists, which means that the flag is raised.
  const bool has_worked = end.code == Code::kOk || (is_grant && end.code == Code::kFailedPrecondition);
  entry.is_raised = has_worked && (is_grant || has_lease);
  if (entry.want != Want::kPulse) results_.push_back({id, entry.is_raised, has_worked});
  if (entry.want == Want::kLook || entry.want == Want::kPulse) return void(flags_.erase(id));
  const Duration old_gap = entry.want == Want::kWatch ? kOldWatchGap : kOldRaiseGap;
  Duration gap =
      std::max(now - entry.since < kFlagIsNewFor ? kPollGap : old_gap, kGapPerFlag * static_cast<int>(flags_.size()));
  if (!has_worked) gap = std::max(gap, wait_after(entry.failures, kPollGap, kFlagPauseMax));
  entry.failures = has_worked ? 0 : entry.failures + 1;
  const bool was_lowered = has_worked && entry.want == Want::kRaise && !entry.is_raised;
  schedule(id, entry, was_lowered ? now : now + rng_.jittered(gap));
}

}  // namespace shoal::etcd
