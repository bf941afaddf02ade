// Who asks tasks' places (connects.h), and what follows from the answers.
#include <algorithm>

#include "sidecar/core.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kSoon = 10ms;  // Never at once.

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

bool Core::waits(const Connect& connect, Connects::Asker asker) const {
  if (connect.before == Connect::Before::kLeaving) return proxies_[asker.proxy].floor().waits_for(asker.row, connect);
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
      proxies_[asker.proxy].floor().on_probe_result(now, asker.row, asked.connect, result);
      continue;
    }
    TaskRecord& record = registry_[asker.row];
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
