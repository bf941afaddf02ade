#include "etcd/outage.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace shoal::etcd {
namespace {

// A server whose etcd key is missing is kept for a grace period, which is extended while etcd is unavailable. The
// extension happens this long before the period would end, so each server is updated only once every few seconds.
constexpr Duration kExtendAhead = 2s;
// A grace period that is about to end is rechecked this often, in case a new outage begins at the last moment.
constexpr Duration kExtendInterval = 100ms;

}  // namespace

/// An overdue probe timer shows that this process was suspended. We count that as an outage which has just ended.
void Outage::notice_suspension(Instant now) {
  const Instant due = probe_.next_deadline();
  if (now - QuorumProbe::kLate >= due && std::exchange(missed_probe_, due) != due) ended_at_ = now;
}

void Outage::on_deadline(Instant now) {
  notice_suspension(now);
  probe_.on_deadline(now);
}

Outage::Event Outage::on_watcher(Instant now, bool is_current, bool has_stale_copy) {
  notice_suspension(now);
  const State before = state_;
  if (is_current) {
    state_ = State::kWatching;
  } else if (before == State::kWatching) {
    state_ = State::kAway;
  } else if (has_stale_copy) {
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

void Outage::on_server(Instant now, std::string_view server, const Tolerated& tolerated) {
  if (tolerated.until > now) {
    tolerated_[std::string(server)] = tolerated;
    check_at_ = earlier(check_at_, tolerated.until - kExtendAhead);
  } else if (const auto known = tolerated_.find(server); known != tolerated_.end()) {
    tolerated_.erase(known);
  }
}

void Outage::extend(Instant now, const std::function<void(std::string_view, const Tolerated&)>& extended) {
  if (now < check_at_) return;
  check_at_ = kNever;
  for (auto& [server, tolerated] : tolerated_) {
    if (tolerated.until < ended_at_ + kGrace) {
      tolerated.until = ended_at_ + kGrace;
      extended(server, tolerated);
    }
    check_at_ = earlier(check_at_, std::max(tolerated.until - kExtendAhead, now + kExtendInterval));
  }
  std::erase_if(tolerated_, [now](const auto& entry) { return entry.second.until <= now; });
}

}  // namespace shoal::etcd
