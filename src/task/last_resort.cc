// Lets a draining task return to rotation while its backend has no other server. A task leaves rotation either by
// "withdrawing", which is reversible, or by "departing", which is final.
#include "task/last_resort.h"

#include <algorithm>
#include <utility>

namespace shoal::task {
namespace {

// The first withdrawal lasts at least this long before the task returns to rotation. By then ordinary requests have
// ended, and tasks that are being stopped together have all withdrawn.
constexpr Duration kFirstPatience = 1s;
// Later withdrawals last longer, so that slow requests can finish too. The time must stay below the 5 s for which
// HAProxy lets a new request wait for a server.
constexpr Duration kLaterPatience = 3s;
// A stopping task departs at least this long before it deletes its etcd keys, so that sidecars have time to read in
// those keys that it is stopping.
constexpr Duration kLeadForEtcd = 750ms;
// The task leaves rotation this long before the drain's deadline, so that short requests can finish. In a restart, the
// worker is signalled at the deadline. In a stop, the worker runs for another second while the task leaves the cluster.
// Requests can finish in that second too, so a smaller margin is enough.
constexpr Duration kLastMomentOfRestart = 1s;
constexpr Duration kLastMomentOfStop = 250ms;
// The task returns to rotation only if it can serve for longer than this. A shorter return would not be worth two more
// changes in every HAProxy.
constexpr Duration kShortestReturn = 500ms;
// Response times are sampled only a few times a second, so a request may take this much longer than was observed.
constexpr Duration kSlowRequestMargin = 300ms;

/// Returns the extra time by which the task must leave rotation early, so that a request as slow as `slowest_request`
/// can finish. Returns zero for very slow requests such as long polls, because new requests would time out in HAProxy
/// if the task were out of rotation for that long.
Duration lead_for(Duration slowest_request) {
  const Duration needed = slowest_request + kSlowRequestMargin;
  return needed > kLaterPatience ? Duration{} : std::max(Duration{}, needed - kLastMomentOfRestart);
}

}  // namespace

void LastResort::begin(Instant now, Instant ends_at, bool is_stop) {
  stage_ = Stage::kWithdrawn;
  since_ = now;
  last_moment_ = ends_at - (is_stop ? kLastMomentOfStop : kLastMomentOfRestart);
  is_stop_ = is_stop;
  returns_ = 0;
}

std::optional<LastResort::Statement> LastResort::end() {
  const Stage stage = std::exchange(stage_, Stage::kOff);
  if (stage == Stage::kOff || (stage == Stage::kWithdrawn && !is_stop_)) return std::nullopt;
  return is_stop_ ? Statement::kDepart : Statement::kWithdraw;
}

std::optional<LastResort::Statement> LastResort::poll(Instant now, const Facts& facts) {
  const Duration lead =
      std::max(lead_for(facts.slowest_request), is_stop_ && facts.uses_etcd ? kLeadForEtcd : Duration{});
  if (!is_active() || now + lead >= last_moment_) return end();
  if (stage_ == Stage::kWithdrawn) return poll_withdrawn(now, facts);
  const bool is_relieved = stage_ == Stage::kHeld && facts.has_sidecars && facts.is_accepted;
  // Do not withdraw again close to the deadline. New requests would wait through both this withdrawal and the worker's
  // restart, which together could exceed HAProxy's 5 s limit.
  const bool may_try = facts.long_requests_ended && now + kLaterPatience + 2 * kShortestReturn < last_moment_;
  if (is_relieved || may_try) return enter(now, Stage::kWithdrawn, Statement::kWithdraw);
  if (stage_ == Stage::kReturning && facts.is_accepted) return enter(now, Stage::kHeld, Statement::kUnready);
  return std::nullopt;
}

std::optional<LastResort::Statement> LastResort::poll_withdrawn(Instant now, const Facts& facts) {
  if (now - since_ < (returns_ == 0 ? kFirstPatience : kLaterPatience)) return std::nullopt;
  if (facts.is_last_server && facts.has_requests && now + kShortestReturn < last_moment_) {
    ++returns_;
    return enter(now, Stage::kReturning, Statement::kReady);
  }
  // A stopping task normally departs here. It stays withdrawn, and so able to return, in two cases. If there is no
  // gossip sidecar, nobody needs to be told that the stop is final. If the task has had to return before and still has
  // requests, it may be needed again, because the task that took over may be stopping too.
  const bool stays_at_hand = !is_stop_ || !facts.has_sidecars || (returns_ > 0 && facts.has_requests);
  return stays_at_hand ? std::nullopt : end();
}

LastResort::Statement LastResort::enter(Instant now, Stage stage, Statement statement) {
  stage_ = stage;
  since_ = now;
  return statement;
}

}  // namespace shoal::task
