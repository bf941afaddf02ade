#include "etcd/departures.h"

namespace shoal::etcd {

void Departures::add(Instant now, std::string_view node, std::int64_t lease) {
  // A shoal task gives each key its own lease. A key with no lease or a shared lease is another program's, so we ignore
  // it.
  if (lease == 0 || by_lease_.contains(lease)) return;
  remove(now, node);
  if (by_lease_.size() >= nodes_max_) return;
  by_lease_[lease] = {std::string(node), now};
  leases_.emplace(node, lease);
  flags_.watch(now, {lease, Flag::kLeaving});
  flags_.watch(now, {lease, Flag::kUnready});
}

void Departures::remove(Instant now, std::string_view node) {
  const auto known = leases_.find(node);
  if (known == leases_.end()) return;
  const std::int64_t lease = known->second;
  leases_.erase(known);
  by_lease_.erase(lease);
  for (const Flag flag : {Flag::kLeaving, Flag::kUnready, Flag::kServing}) flags_.drop(now, {lease, flag});
}

void Departures::on_answers(Instant now, const Servers& servers) {
  for (LeaseFlags::Result result; flags_.take_result(result);) {
    const auto [lease, flag] = result.id;
    const auto known = by_lease_.find(lease);
    if (known == by_lease_.end()) continue;
    Departure& it = known->second;
    const Reason said = flag == Flag::kLeaving ? Reason::kLeaving : Reason::kUnready;
    if (result.is_raised && flag != Flag::kServing && said > it.reason) {
      it.reason = said;
      it.since = now;
      flags_.drop(now, {lease, Flag::kUnready});
      flags_.drop(now, {lease, flag});
      servers.on_reason(it.node, said);
    }
    Rotation rotation = servers.rotation_of(it.node);
    // kHeld means that the sidecar keeps the server in rotation because too few others are left. The sidecar never
    // keeps a stopping task that way, so its next update will take the server out.
    if (rotation == Rotation::kHeld && it.reason == Reason::kLeaving) rotation = Rotation::kLeaving;
    const Duration age = now - it.since;
    const bool is_serving = it.reason != Reason::kUnknown && ((rotation == Rotation::kLeaving && age < kWaitMax) ||
                                                              (rotation == Rotation::kUnseen && age < kUnseenFor));
    // This is true if the task may still set a flag in etcd to say why its key is gone. There is no time limit for a
    // task that has reported being unready, because it may stay in rotation and report much later that it is stopping.
    const bool may_say_more = it.reason == Reason::kUnready || (it.reason == Reason::kUnknown && age < kWaitMax);
    if (is_serving) {
      flags_.raise(now, {lease, Flag::kServing});
    } else if (may_say_more && rotation != Rotation::kOut) {
      flags_.drop(now, {lease, Flag::kServing});
    } else {
      remove(now, it.node);
    }
  }
}

}  // namespace shoal::etcd
