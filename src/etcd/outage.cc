#include "etcd/outage.h"

#include <algorithm>

#include "base/hash.h"

namespace shoal::etcd {

Outage::Event Outage::on_watcher(Instant now, bool is_current, bool has_old_copy) {
  const State before = state_;
  if (is_current) {
    state_ = State::kWatching;
  } else if (before == State::kWatching) {
    state_ = State::kAway;
  } else if (has_old_copy) {
    state_ = State::kOldCopy;
  }
  const auto is_outage = [](State state) { return state == State::kOldCopy || state == State::kAway; };
  ended_at_ = is_outage(before) || is_outage(state_) ? now : std::max(ended_at_, probe_.failed_at(now));
  if (state_ == before) return Event::kNone;
  if (state_ == State::kAway) {
    away_since_ = now;
    return Event::kWatchLost;
  }
  if (before == State::kAway) return Event::kWatchResumed;
  if (state_ == State::kWatching) probe_.start(now);
  return Event::kNone;
}

void Outage::on_put(Instant now, std::string_view key) { put_at_[hash64(as_bytes(key))] = now; }

Instant Outage::on_removed(std::string_view key) {
  const auto put = put_at_.extract(hash64(as_bytes(key)));
  return !put.empty() && put.mapped() <= ended_at_ ? ended_at_ + kGrace : Instant{};
}

}  // namespace shoal::etcd
