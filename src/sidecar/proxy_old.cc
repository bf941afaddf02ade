// Old processes of HAProxy: which servers may still have requests there, and who of them is asked about.
#include <algorithm>
#include <utility>

#include "sidecar/proxy.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kLookAgain = 250ms;  // A stray's time comes without an event.
constexpr Duration kGivenUpCounts = 24h;

}  // namespace

/// What the process until now has of ours goes on in slot `slot`, but for what is known to be drained there.
void Proxy::take_retired(const haproxy::SessionEvent& event, Outbox& out) {
  crashes_.replaced_on_purpose();
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    Server& server = table_[i];
    if (!server.used) continue;
    InOldProcess& place = server.old[event.slot];
    place = InOldProcess{};
    const bool is_drained = server.observed.in_maintenance() && server.observed.drained;
    if ((!server.observed.present && !server.in_doubt) || is_drained) continue;
    place.id = server.id != 0 ? server.id : server.wished_id();
    place.pool_id = pools_.id_of(server.pool.view());
    if (server.bound()) place.slot_number = slots_[server.slot].number;
    place.state = InOldProcess::State::kThere;
    if (has_task(server)) shared_.standing_changed(server.fact);
  }
  next_old_at_ = Instant{};
  log_event(out, EventKind::kOldProcess, nullptr, event.text);
}

void Proxy::take_old_count(const haproxy::SessionEvent& event, Outbox& out) {
  Server& server = table_[event.tag];
  InOldProcess& place = server.old[event.slot];
  if (!server.used || place.state != InOldProcess::State::kWatched) return;
  place.in_flight = static_cast<std::uint16_t>(std::min<std::uint64_t>(event.in_flight, 0xffff));
  if (has_task(server)) shared_.standing_changed(server.fact);
  if (event.in_flight > 0) return;
  place = InOldProcess{};
  next_old_at_ = Instant{};  // There may be room for another one.
  ended_in_old_process(server, out);
}

void Proxy::take_old_gone(const haproxy::SessionEvent& event, Outbox& out) {
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    Server& server = table_[i];
    if (!server.used || server.old[event.slot].state == InOldProcess::State::kNone) continue;
    const bool was_watched = server.old[event.slot].state == InOldProcess::State::kWatched;
    server.old[event.slot] = InOldProcess{};
    server.has_given_up = server.has_given_up || !event.finished;
    if (has_task(server)) shared_.standing_changed(server.fact);
    if (was_watched) ended_in_old_process(server, out);
  }
  if (!event.finished) given_up_until_ = shared_.now + kGivenUpCounts;
  log_event(out, event.finished ? EventKind::kOldProcessEnded : EventKind::kOldProcessGivenUp, nullptr, event.text);
}

void Proxy::ended_in_old_process(const Server& server, Outbox& out) {
  const Observed& seen = server.observed;
  if (server.has_old() || (seen.present && !seen.drained)) return;
  log_event(out, EventKind::kServerDrained, &server, {});
}

/// Whether requests are left in a process that was given up is never known: `drained` is not said of them. A task that
/// stops waits for as long as its drain may take, and who has gone waits no more.
void Proxy::forget_given_up(Server& server) {
  const bool is_waited_for = has_task(server) && registry_[server.fact].is_present();
  if (is_waited_for && shared_.now < given_up_until_) return;
  if (std::exchange(server.has_given_up, false) && has_task(server)) shared_.standing_changed(server.fact);
}

/// Servers that go are asked about in every old process that may have requests for them.
void Proxy::watch_old(Instant now) {
  if (!session_.has_old() || now < next_old_at_) return;
  next_old_at_ = now + kLookAgain;
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    Server& server = table_[i];
    if (!server.used || !server.has_old()) continue;
    const Goal goal = wanted_of(now, server).goal;
    if (goal != Goal::kOut && goal != Goal::kAbsent) continue;
    for (std::size_t slot = 0; slot < server.old.size(); ++slot) {
      InOldProcess& place = server.old[slot];
      if (place.state != InOldProcess::State::kThere) continue;
      const bool is_slot = place.slot_number != InOldProcess::kNoSlot;
      const haproxy::ServerName name = is_slot ? name_of_slot(place.slot_number) : server.name;
      if (session_.watch_old(now, slot, server.pool, name, place.id, i, place.pool_id)) {
        place.state = InOldProcess::State::kWatched;
      }
    }
  }
}

}  // namespace shoal::sidecar
