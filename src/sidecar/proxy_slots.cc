// Servers that stand in slots: which slot is whose, who gets a free one, when it is free again.
//
// A row of the table has a slot from the moment its address is to be written. From then on what HAProxy shows of the
// slot is what the row has, and everything else goes as with a server of its own.
#include <cstdio>
#include <utility>

#include "sidecar/proxy.h"

namespace shoal::sidecar {
namespace {

/// Nobody's: no task claims what stands there.
bool is_stray(const Server& server) { return server.fact == Registry::kNone; }

}  // namespace

haproxy::ServerName Proxy::name_of_slot(std::uint32_t number) const {
  char digits[12];
  std::snprintf(digits, sizeof digits, "%u", static_cast<unsigned>(number));
  FixedString<128> text;
  SHOAL_ASSERT(text.append(options_.registry.server_prefix) && text.append(digits));
  return *haproxy::ServerName::parse(text);
}

/// What HAProxy calls it.
haproxy::ServerName Proxy::name_in_haproxy(const Server& server) const {
  return !server.bound() ? server.name : name_of_slot(slots_[server.slot].number);
}

bool Proxy::uses_slots(std::uint32_t pool_number) const {
  const PoolNote& note = slots_.pool(pool_number);
  switch (options_.method) {
    case Method::kAuto: return note.slots > 0 && (note.no_dynamic || !session_.traits().dynamic_servers);
    case Method::kDynamic: return false;
    case Method::kSlots: return true;
  }
  SHOAL_UNREACHABLE();
}

// ---- the table

/// True when the row is a slot's.
bool Proxy::take_slot_row(const haproxy::BackendName& pool, const haproxy::ServerRow& row) {
  const auto number = slot_number(row.server, options_.registry.server_prefix.view());
  if (!number) return false;
  const std::uint32_t pool_number = table_.number_of(pool);
  const std::uint32_t index =
      pool_number < ServerTable::kPoolsMax ? slots_.find_or_add(pool_number, *number) : SlotTable::kNone;
  if (index == SlotTable::kNone) {
    ++shared_.counts.table_full;
    return true;
  }
  Slot& slot = slots_[index];
  slot.seen = true;
  slot.row = row;
  slot.row.backend = slot.row.server = {};  // Views into the reply.
  slot.row.admin &= ~haproxy::kAdminConfigured;
  if (slot.is_fresh()) slot.is_clean = true;
  if (!slot.in_maintenance()) slot.is_clean = false;
  return true;
}

/// After all rows have been read: what each slot that is not free says of its server.
bool Proxy::see_slots(Instant now, Outbox& out) {
  bool is_one_on_its_way = false;
  if (slots_.count()) shared_.pools_changed = true;
  for (std::uint32_t i = 0; i < slots_.size(); ++i) {
    Slot& slot = slots_[i];
    if (!slot.seen) continue;
    if (slot.server != Slot::kNone) {
      Server& server = table_[slot.server];
      const bool has_address = has_task(server) && same_place(slot.row.address, registry_[server.fact].endpoint());
      // The address was not written: the batch broke off, or it was refused. Or it is on its way.
      if (!server.observed.present && slot.in_maintenance() && !has_address) {
        const bool is_on_its_way = now < slot.address_due;
        is_one_on_its_way = is_one_on_its_way || is_on_its_way;
        server.seen = is_on_its_way;
        if (may_change_haproxy() && !is_on_its_way) unbind(now, server);
        continue;
      }
    }
    if (slot.server == Slot::kNone || is_stray(table_[slot.server])) {
      const std::uint32_t row = row_of(slot);
      if (row != ServerTable::kNone) bind(i, row);
    }
    if (slot.server != Slot::kNone) see(now, slot.server, slot.row, out);
  }
  return is_one_on_its_way;
}

/// The row that a slot without one, or with a stray's, belongs to by its address; kNone: it is free. One in maintenance
/// of which it is not known whether requests are in flight gets a row too, until that is known.
std::uint32_t Proxy::row_of(const Slot& slot) {
  if (slot.is_free() && (slot.row.weight == 0 || slot.is_fresh())) return ServerTable::kNone;
  const haproxy::BackendName& pool = table_.pool_name(slot.pool);
  const std::uint32_t fact = registry_.find_place(pool.view(), slot.row.address);
  if (fact != Registry::kNone) {
    const std::uint32_t row = table_.find_or_add(pool, registry_[fact].server);
    const bool has_another = row != ServerTable::kNone && (table_[row].observed.present || table_[row].bound());
    if (!has_another) return row;
  }
  if (slot.is_free()) return ServerTable::kNone;
  return slot.server != Slot::kNone ? slot.server : table_.find_or_add(pool, name_of_slot(slot.number));
}

// ---- who has which

/// What a stray had in the slot goes over to its new row.
void Proxy::bind(std::uint32_t index, std::uint32_t row) {
  Slot& slot = slots_[index];
  const std::uint32_t before = std::exchange(slot.server, row);
  Server& server = table_[row];
  server.slot = index;
  server.id = slot.row.id;
  if (before == Slot::kNone || before == row) return;
  const Server& stray = table_[before];
  server.observed = stray.observed;
  server.was_in_rotation = stray.was_in_rotation;
  server.was_serving = stray.was_serving;
  server.in_flight = stray.in_flight;
  server.old = stray.old;
  server.has_given_up = stray.has_given_up;
  if (server.observed.in_maintenance() && !server.observed.drained) uncounted_.insert(row);
  table_.erase(before);
}

void Proxy::unbind(Instant now, Server& server) {
  Slot& slot = slots_[server.slot];
  const bool is_drained = server.observed.in_maintenance() && server.observed.drained;
  slot.is_clean = slot.is_fresh() || is_drained || (slot.is_clean && !server.observed.present);
  slots_.free(std::exchange(server.slot, Slot::kNone), now);
  if (!std::exchange(slots_.pool(server.pool_number).someone_waits, false)) return;
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    Server& waiting = table_[i];
    if (!waiting.used || waiting.pool_number != server.pool_number) continue;
    if (waiting.refused == haproxy::Outcome::kNoSlot) waiting.retry_at = kNever;
  }
  dirty_ = true;
}

/// The slot that has the fact's place and is nobody's: a stray's until now, an operator's mark, one of which it is not
/// known whether it has requests, or that of an earlier start, or of a task whose place the fact has taken.
std::uint32_t Proxy::find_orphan(std::uint32_t fact) const {
  const std::uint32_t pool_number = table_.find_number(registry_[fact].announcement->pool);
  if (slots_.pool(pool_number).slots == 0) return SlotTable::kNone;
  const Endpoint place = registry_[fact].endpoint();
  const auto is_nobodys = [&](const Server& server) {
    return is_stray(server) || registry_[server.fact].shadowed || (server.fact == fact && !has_task(server));
  };
  for (std::uint32_t i = 0; i < slots_.size(); ++i) {
    const Slot& slot = slots_[i];
    if (!slot.seen || slot.pool != pool_number || !same_place(slot.row.address, place)) continue;
    const bool is_orphan =
        slot.server == Slot::kNone ? !slot.is_free() || slot.row.weight > 0 : is_nobodys(table_[slot.server]);
    if (is_orphan) return i;
  }
  return SlotTable::kNone;
}

/// A slot's row that stands for nothing any more but requests in an old process, at the fact's place.
std::uint32_t Proxy::find_old_stray(std::uint32_t fact) const {
  if (!session_.has_old()) return ServerTable::kNone;
  const TaskRecord& of = registry_[fact];
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    const Server& server = table_[i];
    if (!server.used || !is_stray(server) || server.observed.present || !server.has_old()) continue;
    if (!slot_number(server.name.view(), options_.registry.server_prefix.view())) continue;
    if (server.pool == of.announcement->pool.view() && same_place(server.old_place, of.endpoint())) return i;
  }
  return ServerTable::kNone;
}

void Proxy::take_over_old(std::uint32_t stray, std::uint32_t row) {
  Server& server = table_[row];
  server.old = table_[stray].old;
  server.has_given_up = table_[stray].has_given_up;
  for (InOldProcess& place : server.old) {
    if (place.state == InOldProcess::State::kWatched)
      place.state = InOldProcess::State::kThere;  // Asked for the stray.
  }
  table_.erase(stray);
}

/// A task's row without a server, and a slot that stands for it already.
void Proxy::adopt_slot(Instant now, std::uint32_t index, std::uint32_t row) {
  bind(index, row);
  Server& server = table_[row];
  Observed& seen = server.observed;
  const bool was_in_maintenance = seen.in_maintenance();
  server.show(slots_[index].row);
  if (seen.in_maintenance() && !was_in_maintenance) {
    seen.maintenance_since = now;
    drain_poll_at_ = now;
    uncounted_.insert(row);
  }
  dirty_ = true;
}

/// Before its address is written. False when there is none: then the row is refused, and tried again.
bool Proxy::find_slot(Instant now, std::uint32_t row, Outbox& out) {
  Server& server = table_[row];
  if (server.bound()) return true;
  if (server.retry_at != kNever && now < server.retry_at) return false;
  if (const std::uint32_t orphan = find_orphan(server.fact); orphan != SlotTable::kNone) {
    adopt_slot(now, orphan, row);
    return false;  // It stands already: what it needs is planned anew.
  }
  const std::uint32_t index = slots_.find_free(server.pool_number, registry_[server.fact].endpoint());
  if (index != SlotTable::kNone) {
    bind(index, row);
    return true;
  }
  PoolNote& note = slots_.pool(server.pool_number);
  note.someone_waits = true;
  for (std::uint32_t i = 0; i < slots_.size(); ++i) {
    const Slot& slot = slots_[i];
    const bool is_spare = slot.server != Slot::kNone && slot.in_maintenance() && is_stray(table_[slot.server]);
    if (is_spare && slot.pool == server.pool_number) return false;  // It is being asked whether it is clean.
  }
  char text[200];
  const int pool_size = static_cast<int>(server.pool.view().size());
  if (note.slots > 0) {
    std::snprintf(text, sizeof text,
                  "all %u slots of the backend `%.*s` are taken; give its server-template more, and reload HAProxy",
                  static_cast<unsigned>(note.slots), pool_size, server.pool.view().data());
  } else {
    std::snprintf(text, sizeof text,
                  "the backend `%.*s` has no slots for haproxy.method = \"slots\"; add `server-template %.*s 1-50 "
                  "127.0.0.1:1 disabled` to it",
                  pool_size, server.pool.view().data(), static_cast<int>(options_.registry.server_prefix.size()),
                  options_.registry.server_prefix.view().data());
  }
  server.retry_at = kNever;
  note_refusal(now, server, haproxy::Outcome::kNoSlot, FixedString<200>(text), out);
  return false;
}

/// In place of a delete: the slot stays in maintenance with weight 0, and the next task may have it.
void Proxy::free_slot(Instant now, std::uint32_t row, Outbox& out) {
  log_event(out, EventKind::kSlotFreed, &table_[row], {});
  take_absence(now, row);
  dirty_ = dirty_ || table_[row].used;  // Its task has moved, and wants another one.
}

// ---- pools with a static algorithm

/// True when HAProxy's refusal of `add server` is no matter, since the pool has slots.
bool Proxy::take_static_pool(Server& server, const haproxy::SessionEvent& event, Outbox& out) {
  if (server.pool_number >= ServerTable::kPoolsMax) return false;
  PoolNote& note = slots_.pool(server.pool_number);
  if (!std::exchange(note.no_dynamic, true)) shared_.pools_changed = true;
  if (!uses_slots(server.pool_number)) return false;
  if (!std::exchange(note.fixed_weights, true)) note.fixed_batch = batch_;
  server.last_step = Step::kNone;
  server.retry_at = kNever;
  dirty_ = true;
  if (!std::exchange(note.told, true)) log_event(out, EventKind::kPoolBySlots, &server, event.text);
  return true;
}

/// True when the weight was sent before that was known: the next try is made with the one that the pool takes.
bool Proxy::take_fixed_weights(Server& server) {
  if (!server.bound()) return false;
  PoolNote& note = slots_.pool(server.pool_number);
  if (!std::exchange(note.fixed_weights, true)) note.fixed_batch = batch_;
  if (server.step_batch > note.fixed_batch) return false;
  server.last_step = Step::kNone;
  server.retry_at = kNever;
  return true;
}

/// A static algorithm has one weight for each server, the configured one.
void Proxy::fit_weight(const Server& server, Wanted& goal) const {
  if (!server.bound() || goal.weight == 0) return;
  const std::uint32_t configured = slots_[server.slot].row.configured_weight;
  if (!slots_.pool(server.pool_number).fixed_weights || configured == 0) return;
  goal.weight = static_cast<std::uint16_t>(configured);
}

}  // namespace shoal::sidecar
