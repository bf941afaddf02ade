#include "task/last_resort.h"

#include <algorithm>
#include <utility>

namespace shoal::task {
namespace {

// Ordinary requests have ended by then, and tasks that are stopped together have all withdrawn.
constexpr Duration kFirstPatience = 1s;
// A later withdrawal lasts longer, so that a steady flow of slow requests can end too. HAProxy holds a request for 5 s.
constexpr Duration kLaterPatience = 3s;
// A task departs at least this long before it deletes its keys, so that sidecars can read in etcd that it is stopping.
constexpr Duration kLeadForEtcd = 750ms;
// The task leaves rotation this long before its drain is cut short. A stop then waits another second for its leave.
constexpr Duration kLastMomentOfRestart = 1s;
constexpr Duration kLastMomentOfStop = 250ms;
constexpr Duration kShortestReturn = 500ms;
constexpr Duration kSlowRequestMargin = 300ms;

/// Returns how much earlier the task has to leave so that such requests can end. Slower ones, such as long polls, could
/// only be saved by letting others wait for longer than HAProxy holds them.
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
  // Close to the end, the waits of this withdrawal and of the restart would add up to more than HAProxy holds a
  // request.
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
  // The task stays able to return to rotation, because the task that took over may be stopping too. It also does so
  // with etcd alone, since only sidecars in gossip need to hear that a departure is final.
  const bool stays_at_hand = !is_stop_ || !facts.has_sidecars || (returns_ > 0 && facts.has_requests);
  return stays_at_hand ? std::nullopt : end();
}

LastResort::Statement LastResort::enter(Instant now, Stage stage, Statement statement) {
  stage_ = stage;
  since_ = now;
  return statement;
}

}  // namespace shoal::task
