// Who asks tasks' places (connects.h), and what follows from the answers.
#include <algorithm>

#include "sidecar/core.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kSoon = 10ms;               // Never at once.
constexpr std::uint32_t kOfGossipAddress = 1;  // As Asker::proxy of a connect before a server comes.

}  // namespace

/// Before its server comes. What was reached once is not asked again for the same node, start and place.
void Core::ask_place(Instant now, std::uint32_t index) {
  TaskRecord& record = registry_[index];
  Reachability& reach = record.reachability;
  if (reach.is_probe_due(now)) {
    const std::uint64_t id = shared_.connects.ask(Connect::Before::kComing, {index, 0}, record.endpoint());
    if (id != 0) reach.begin_probe(id);
  }
  if (reach.state() == Reachability::State::kUnknown) facts_at_ = earlier(facts_at_, now + kSoon);
  if (reach.has_failed()) facts_at_ = earlier(facts_at_, std::max(reach.retry_at(), now + kSoon));
}

/// A task from the state file has to confirm its server, unless its gossip address is silent. That a firewall keeps
/// gossip out is no reason to keep the server out; that the address refuses, or somebody there does not answer, is one.
void Core::probe_gossip_address(std::uint32_t index) {
  const TaskRecord& record = registry_[index];
  if (!record.is_unproven || record.is_further() ||
      objection(record.peer.endpoint.addr, options_.policy.allow_loopback) != Objection::kNone)
    return;
  if (shared_.connects.ask(Connect::Before::kComing, {index, kOfGossipAddress}, record.peer.endpoint) == 0)
    registry_.on_gossip_silent(index);
}

bool Core::waits(const Connect& connect, Connects::Asker asker) const {
  if (connect.before == Connect::Before::kLeaving) return proxies_[asker.proxy].floor().waits_for(asker.row, connect);
  if (asker.proxy == kOfGossipAddress) return registry_[asker.row].is_unproven;
  return registry_[asker.row].reachability.waits_for(connect.id);
}

void Core::begin_connects(Instant now, Outbox& out) {
  while (const auto next = shared_.connects.next()) {
    const auto still_waits = [&](Connects::Asker asker) { return waits(next->connect, asker); };
    if (std::any_of(next->askers.begin(), next->askers.end(), still_waits)) {
      shared_.connects.begin(now, *next, out.connects);
    }
  }
}

void Core::on_connect_result(Instant now, std::uint64_t id, ConnectResult result, Outbox& out) {
  begin_input(now, out);
  if (const auto asked = shared_.connects.take(id)) take_result(now, *asked, result, out);
  pump(now, out);
}

void Core::take_result(Instant now, const Connects::Question& asked, ConnectResult result, Outbox& out) {
  for (const Connects::Asker asker : asked.askers) {
    if (!waits(asked.connect, asker)) continue;
    if (asked.connect.before == Connect::Before::kLeaving) {
      proxies_[asker.proxy].on_probe_result(now, asker.row, asked.connect, result);
      continue;
    }
    if (asker.proxy == kOfGossipAddress) {
      if (result == ConnectResult::kTimedOut || result == ConnectResult::kUnreachable)
        registry_.on_gossip_silent(asker.row);
      continue;
    }
    TaskRecord& record = registry_[asker.row];
    // What accepts after a failure may be somebody else.
    if (result == ConnectResult::kConnected && record.reachability.failures() > 0 && !record.has_just_waited(now))
      registry_.doubt(now, asker.row);
    record.reachability.on_result(now, result, rng_);
    fact_changed(now, asker.row);
    if (result != ConnectResult::kConnected) tell_unreachable(record, out);
  }
}

void Core::tell_unreachable(const TaskRecord& record, Outbox& out) {
  if (record.reachability.failures() != 1 || out.events.full()) return;  // Said once for each start and place.
  Event& event = out.events.emplace_back();
  event.kind = EventKind::kServerUnreachable;
  event.node = record.node;
  event.server = record.server;
  event.place = record.endpoint();
  event.text = standing(record, record.announcement->generation).reason_text;
}

}  // namespace shoal::sidecar
