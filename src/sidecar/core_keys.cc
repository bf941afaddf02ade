// Where a task is told by gossip and by a key of etcd, or by two keys, one of them has its place (registry.h), and that
// may change while the worker serves.
#include <algorithm>

#include "sidecar/core.h"

namespace shoal::sidecar {

void Core::on_key(Instant now, const KeyFact& said, Outbox& out) {
  begin_input(now, out);
  const std::string_view node = said.node;
  const std::uint32_t index = registry_.on_member(now, node, said.value.place.addr, said.status);
  if (index == Registry::kNone) return pump(now, out);
  registry_[index].doubted_until = said.doubted_until;
  if (said.is_withdrawn || said.status == MemberStatus::kAlive) registry_[index].is_withdrawn = said.is_withdrawn;
  if (said.status != MemberStatus::kAlive) return pump(now, out);
  registry_[index].owner = said.value.owner;
  if (said.value.draining) {
    announce::Departure word;
    word.port = said.value.place.port;
    word.pool = said.value.pool;
    static_cast<void>(registry_.on_departure(now, node, word));
  } else {
    announce::Announcement word;
    word.port = said.value.place.port;
    word.pool = said.value.pool;
    word.weight = said.value.weight;
    static_cast<void>(registry_.on_announcement(now, node, word));
  }
  regroup(index);
  // It may just have got its endpoint back from another, which is a reason for doubt unless the key is new.
  if (registry_[index].awaits_renewal()) registry_.on_renewal(now, index);
  pump(now, out);
}

/// The keys have just been read. Of those that no watch has seen come, it is not known which was put first.
void Core::contest_shared_endpoints(Instant now) {
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    const TaskRecord& key = registry_[i];
    if (!key.used || key.owner == 0 || !key.is_present()) continue;
    if (key.conflict.is_suspected()) registry_.contest(now, i);
    if (!key.conflict.is_compared()) registry_.contest_shared_endpoint(now, i);
  }
}

void Core::on_lease(Instant now, const LeaseFact& fact, Outbox& out) {
  begin_input(now, out);
  switch (fact.kind) {
    case LeaseFact::Kind::kCanAsk:
      registry_.set_can_ask_leases(now, true);
      contest_shared_endpoints(now);
      break;
    case LeaseFact::Kind::kCannotAsk: registry_.set_can_ask_leases(now, false); break;
    case LeaseFact::Kind::kWatchLost: registry_.on_watch_lost(now); break;
    case LeaseFact::Kind::kRenewed: registry_.on_renewal(now, fact.record); break;
    case LeaseFact::Kind::kLongWait: registry_.on_long_wait(now, fact.record); break;
  }
  pump(now, out);
}

void Core::on_keys_read(Instant now, Outbox& out) {
  begin_input(now, out);
  shared_.startup.keys_read_at = std::min(shared_.startup.keys_read_at, now);
  for (HaproxyInstance& proxy : proxies_) proxy.plan_all();
  pump(now, out);
}

}  // namespace shoal::sidecar
