#include "etcd/renewal_flags.h"

#include <algorithm>
#include <iterator>

namespace shoal::etcd {
namespace {

constexpr Flag kMoveFlags[] = {Flag::kPortUnreachable, Flag::kOldPortOpen, Flag::kOldPortBusy, Flag::kPortMoved};
// These limits stop the polling of etcd for a port change and a drain, respectively, that never finish. The first limit
// is generous, because a port change that reaches it is declared done even if the old port still has requests.
constexpr Duration kRenewalFollowedFor = 10min;
constexpr Duration kWithdrawalFollowedFor = 1min;
// A sidecar signals to tasks with flags, which are etcd leases that it creates ("raises") and the tasks poll. It
// updates its flags at this interval, which must be well below kObjectionWithin. The interval grows with the number of
// keys, so that at most 1,000 keys are checked per second.
constexpr Duration kRenewalLookGap = 100ms;
constexpr Duration kRenewalLookGapPerKey = 1ms;
// A sidecar that still uses a task's old port is expected to raise kOldPortOpen or kOldPortBusy within this time, which
// allows for several polls. Every port change takes at least this long.
constexpr Duration kObjectionWithin = 2s;
// A port change that no sidecar confirms takes at least this long. This gives time to a sidecar that is restarting, for
// which 2 s proved too short, and to third-party controllers, which raise no flags.
constexpr Duration kUnseenMoveTakes = 10s;
// A flag that is still wanted disappears briefly each time its lease expires (LeaseFlags::kTtl), because its owner can
// take about 3 s to notice and raise it again. So a flag that is old enough to have expired must be absent for this
// long before we conclude that its owner lowered it.
constexpr Duration kRaisedAgainWithin = 5s;

std::int64_t lease_at_port(std::int64_t lease, std::uint16_t port) { return lease ^ (std::int64_t{port} << 32); }

}  // namespace

void KeyRenewal::follow(Instant now, const Key& key) {
  if (key.lease != key_.lease || key.port != key_.port) {
    for (const Flag flag : kMoveFlags) flags_.drop(now, {lease_at_port(key_.lease, key_.port), flag});
  }
  if (key.lease != key_.lease || !key.departs) flags_.drop(now, {key_.lease, Flag::kNeeded});
  if (key.lease != key_.lease || !key.returns) flags_.drop(now, {key_.lease, Flag::kReturning});
  // A key that never had a lease was never written to etcd, so no sidecar can be using its old port.
  if (key.port != key_.port && key_.lease != 0) {
    move_ = PortMove::kOldPortOpen;
    is_confirmed_ = has_objection_ = false;
    was_serving_ = key_.wants_requests;
    moved_at_ = open_at_ = busy_at_ = now;
  }
  if (!key.is_stored || !key_.is_stored) open_at_ = busy_at_ = now;
  key_ = key;
  for (LeaseFlags::Result result; flags_.take_result(result);) {
    if (result.id == LeaseFlags::Id{key.lease, Flag::kNeeded} && result.is_raised) is_needed_ = true;
    if (result.id.lease == lease_at_port(key.lease, key.port)) take_move_result(now, result);
  }
  is_needed_ = is_needed_ && key.departs;
  if (key.lease == 0) return;
  if (key.departs && !is_needed_) flags_.watch(now, {key.lease, Flag::kNeeded});
  if (key.returns) flags_.raise(now, {key.lease, Flag::kReturning});
  if (now - moved_at_ >= kRenewalFollowedFor) move_ = PortMove::kDone;
  for (const Flag flag : kMoveFlags) {
    const LeaseFlags::Id id{lease_at_port(key.lease, key.port), flag};
    move_ == PortMove::kDone ? flags_.drop(now, id) : flags_.watch(now, id);
  }
}

bool KeyRenewal::awaits_confirmation() const {
  return key_.needs_confirmation && was_serving_ && key_.wants_requests && !is_confirmed_;
}

void KeyRenewal::take_move_result(Instant now, const LeaseFlags::Result& result) {
  if (result.id.flag == Flag::kPortMoved) {
    is_confirmed_ = is_confirmed_ || result.is_raised;
    return;
  }
  if (result.id.flag == Flag::kPortUnreachable) {
    if (result.is_raised && move_ == PortMove::kOldPortOpen) move_ = PortMove::kUnreachable;
    return;
  }
  const bool is_about_opening = result.id.flag == Flag::kOldPortOpen;
  Instant& raised_at = is_about_opening ? open_at_ : busy_at_;
  if (result.is_raised || !result.is_answered) raised_at = now;
  if (is_about_opening) has_objection_ = result.is_raised;
  if (now - raised_at < (now - moved_at_ < LeaseFlags::kTtl ? kObjectionWithin : kRaisedAgainWithin)) return;
  if (awaits_confirmation() || (!is_confirmed_ && now - moved_at_ < kUnseenMoveTakes)) return;
  if (is_about_opening) move_ = std::max(move_, PortMove::kOldPortBusy);
  if (!is_about_opening && move_ == PortMove::kOldPortBusy) move_ = PortMove::kDone;
}

void SidecarRenewals::on_moved(Instant now, std::string_view node, std::int64_t lease, std::uint16_t port) {
  if (lease == 0 || keys_.size() >= nodes_max_) return;
  Followed& key = keys_[lease_at_port(lease, port)];
  key.node = node;
  key.is_move = port != 0;
  key.since = key.active_at = now;
  look_at_ = earlier(look_at_, now + kRenewalLookGap);
}

void SidecarRenewals::follow(Instant now, const Servers& servers) {
  flags_.on_deadline(now);
  for (LeaseFlags::Result result; flags_.take_result(result);) {
    const auto found = keys_.find(result.id.lease);
    if (found == keys_.end() || result.id.flag != Flag::kReturning || !result.is_raised) continue;
    found->second.returning_at = now;
    servers.on_returning(found->second.node, true);
  }
  if (now < look_at_) return;
  for (auto at = keys_.begin(); at != keys_.end();) {
    auto& [id, key] = *at;
    const bool goes_on = key.is_move ? follow_move(now, id, key, servers) : follow_withdrawal(now, id, key, servers);
    at = goes_on ? std::next(at) : keys_.erase(at);
  }
  look_at_ = keys_.empty() ? kNever : now + kRenewalLookGap + kRenewalLookGapPerKey * static_cast<int>(keys_.size());
}

bool SidecarRenewals::follow_move(Instant now, std::int64_t id, Followed& key, const Servers& servers) {
  const Status status = now - key.since < kRenewalFollowedFor ? servers.status_of(key.node) : Status{};
  if (status.move != PortMove::kDone) key.active_at = now;
  const bool goes_on = now - key.active_at < kRaisedAgainWithin;
  for (std::size_t stage = 0; stage < std::size(kMoveFlags); ++stage) {
    const LeaseFlags::Id flag{id, kMoveFlags[stage]};
    // kMoveFlags is in the order of the PortMove stages. Apart from kPortMoved, we raise the flags of the current stage
    // and of all later stages. For example, an old port that is still open also counts as busy.
    const bool applies = flag.flag == Flag::kPortMoved ? status.is_managed && status.move >= PortMove::kOldPortBusy
                                                       : static_cast<std::size_t>(status.move) <= stage;
    goes_on&& applies ? flags_.raise(now, flag) : flags_.drop(now, flag);
  }
  return goes_on;
}

bool SidecarRenewals::follow_withdrawal(Instant now, std::int64_t lease, Followed& key, const Servers& servers) {
  const Status status = servers.status_of(key.node);
  if (!status.is_drained && now - key.since < kWithdrawalFollowedFor) key.active_at = now;
  if (now - kRaisedAgainWithin >= key.returning_at) {
    key.returning_at = kNever;
    servers.on_returning(key.node, false);
  }
  const bool goes_on = key.returning_at != kNever || now - key.active_at < kObjectionWithin;
  const LeaseFlags::Id needed{lease, Flag::kNeeded}, returning{lease, Flag::kReturning};
  goes_on&& status.is_last && !status.is_drained ? flags_.raise(now, needed) : flags_.drop(now, needed);
  goes_on&& status.is_last ? flags_.watch(now, returning) : flags_.drop(now, returning);
  return goes_on;
}

}  // namespace shoal::etcd
