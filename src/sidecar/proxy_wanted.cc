// What is wanted of a server of this HAProxy: what its task wants, or what becomes of one that no task claims.
#include <algorithm>

#include "sidecar/proxy.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kKeysStopWithin = 60s;
constexpr Duration kAskAgainSoon = 250ms;
constexpr Duration kAskPace = 10ms;  // For each server: a hundred connects a second in all.
constexpr Duration kAskAtOnce = 5ms;

}  // namespace

bool Proxy::has_task(const Server& server) const {
  if (server.fact == Registry::kNone) return false;
  const TaskRecord& fact = registry_[server.fact];
  return fact.used && fact.announcement.exists() && !fact.name_taken && fact.server == server.name &&
         fact.announcement->pool == server.pool.view();
}

Wanted Proxy::wanted_of(Instant now, const Server& server) const {
  if (server.foreign != Foreign::kNo) return wanted_foreign(server);
  if (has_task(server)) return wanted(registry_[server.fact], options_.policy, now);
  Wanted stray;
  // What its own task has replaced by a new start waits for nobody's word.
  const Instant from = server.superseded ? server.stray_since : may_touch_from(server);
  if (now < from) {
    stray.changes_at = from;
    return stray;
  }
  // As a failed one: out, kept for `grace` in case its task speaks after all, then deleted.
  const Instant since = std::max(from, server.stray_since == kNever ? from : server.stray_since);
  stray.ask = server.superseded ? Ask::kNothing : Ask::kFloor;
  stray.goal = now >= since + options_.policy.grace ? Goal::kAbsent : Goal::kOut;
  if (stray.goal == Goal::kOut) stray.changes_at = since + options_.policy.grace;
  return stray;
}

/// From when on this server, which no task claims, may be touched. Its name says whose it was; a slot's does not.
Instant Proxy::may_touch_from(const Server& server) const {
  const std::string_view name = server.name.view().substr(options_.registry.server_prefix.size());
  const bool may_be_a_keys =
      options_.has_keys && (server.bound() || name.substr(0, kKeyNodePrefix.size()) == kKeyNodePrefix);
  if (!may_be_a_keys) return shared_.may_touch_strays_from();
  if (shared_.keys_read_at == kNever) return kNever;
  const Instant from = std::max(shared_.started + options_.adoption_hold, shared_.keys_read_at);
  return server.bound() ? std::max(from, shared_.may_touch_strays_from()) : from;
}

/// Its successor stands for the very same worker, and is not in rotation yet: so long the old server stays.
bool Proxy::waits_for_successor(const Server& server) const {
  if (!server.observed.in_rotation() || !has_task(server)) return false;
  const TaskRecord& fact = registry_[server.fact];
  if (!fact.shadowed || fact.wish != announce::Wish::kNone || fact.announcement->state != announce::TaskState::kReady) {
    return false;
  }
  const std::uint32_t index = registry_.find_place(fact.announcement->pool, fact.endpoint());
  if (index == Registry::kNone || index == server.fact) return false;
  const TaskRecord& successor = registry_[index];
  // Of two tasks in a pool of slots the later one takes over the slot itself, once it is free to (find_slot).
  if (!(fact.by_key || successor.by_key || server.bound()) || successor.shadowed || !successor.is_present() ||
      successor.announcement->state != announce::TaskState::kReady) {
    return false;
  }
  if (successor.reachability.has_failed() && successor.reachability.result() == ConnectResult::kRefused) return false;
  const std::uint32_t row = table_.find(successor.announcement->pool, successor.server.view());
  if (row == ServerTable::kNone) return true;
  const Observed& its = table_[row].observed;
  return !its.in_rotation() || !same_place(its.address, fact.endpoint());  // It may have come from elsewhere.
}

/// When to ask a place again whose server is asked to leave, or is out; `usual` for those that gossip tells. A
/// backend that stops takes its key away first and ends soon after; until it is seen to have ended it counts as missing
/// (floor.h), and the next one that stops may be held for it. A killed task's lifeline may end a moment before its port
/// does, so the first answers say little: asked again after as long as it had been until the last one.
Duration Proxy::ask_again_after(Instant now, const Server& server, Duration usual) const {
  if (has_task(server) && registry_[server.fact].cut_since != kNever) {
    return std::clamp<Duration>(server.answer.at - registry_[server.fact].cut_since, kAskAtOnce, usual);
  }
  if (!has_task(server) || !registry_[server.fact].by_key) return usual;
  const Instant gone_since = registry_[server.fact].membership.gone_since();
  if (gone_since == kNever || now >= gone_since + kKeysStopWithin) return usual;
  return std::clamp<Duration>(kAskPace * static_cast<int>(table_.used()), kAskAgainSoon, usual);
}

/// REQUIRES: a task claims it.
Wanted Proxy::kept_for_successor(const Server& server) const {
  Wanted kept;
  kept.goal = Goal::kInRotation;
  kept.weight = registry_[server.fact].announcement->weight;
  return kept;
}

}  // namespace shoal::sidecar
