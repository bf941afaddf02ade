// Assigns slots to shoal's servers. A slot is a placeholder server from a `server-template` line.
#include "sidecar/runtime/slot_allocator.h"

#include <utility>

#include "base/joined.h"
#include "sidecar/runtime/old_processes.h"

namespace shoal::sidecar {
namespace {

// After HAProxy has accepted a slot's new address, we wait this long for its server table to show the address. HAProxy
// 3.0 applies the change a moment after it replies. A much longer wait would delay the retry of a lost change.
constexpr Duration kAddressTimeout = 1s;

void retry_differently(Server& server) {
  server.retry.on_progress();
  server.retry.retry_at_once();
}

/// Returns true if the server's task seems to be gone. Such a server is kept only in case the task comes back.
bool has_lost_task(const Server& server) {
  const Cause cause = server.decision().cause;
  return cause == Cause::kExited || cause == Cause::kFailed || cause == Cause::kSilent || cause == Cause::kKeyGone ||
         cause == Cause::kTaken || cause == Cause::kSuperseded || cause == Cause::kUnclaimed;
}

}  // namespace

bool SlotAllocator::uses_slots(std::uint32_t backend_number, const haproxy::Traits& traits) const {
  const bool has_name = backend_number < ServerTable::kBackendsMax;
  const Method method = has_name ? options_.method_of(table_.backend_name(backend_number).view()) : options_.method;
  if (method != Method::kAuto) return method == Method::kSlots;
  const PoolNote& backend = slots_.pool(backend_number);
  return backend.slots > 0 && (backend.no_dynamic || !traits.dynamic_servers);
}

bool SlotAllocator::may_take_servers(std::string_view backend) const {
  const PoolNote& note = slots_.pool(table_.backend_number(backend));
  return note.slots > 0 || (!note.no_dynamic && options_.method_of(backend) != Method::kSlots);
}

void SlotAllocator::bind_marked_slots(Instant now) {
  for (std::uint32_t i = 0; i < slots_.size() && options_.may_change_haproxy(); ++i) {
    const Slot& slot = slots_[i];
    if (!slot.is_free() || slot.row.weight == 0 || slot.is_fresh()) continue;
    const std::uint32_t row =
        table_.find_or_add(table_.backend_name(slot.pool), slot_name(slot.number, registry_.server_prefix()));
    if (row == ServerTable::kNone) continue;
    bind(i, row);
    table_[row].observe_slot(now, slot.row);
  }
}

void SlotAllocator::reset() {
  slots_.clear();
  knows_all_used_ = has_read_ && options_.may_change_haproxy();
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    Server& server = table_[row];
    if (server.slot.exists() && server.saved.exists() && knows_all_used_) {
      server.slot.index_ = slots_.find_or_add(server.backend_number, server.slot.number());
      slots_[server.slot.index()].server = row;
    } else {
      server.slot = SlotBinding{};
    }
  }
}

/// Returns true if the slot is being restored after a reload, and does not have its server's address back yet. Until it
/// does, the server counts as absent, even if HAProxy's state file has enabled the slot.
bool SlotAllocator::lacks_saved_address(const Slot& slot) const {
  if (slot.server == Slot::kNone) return false;
  const Server& server = table_[slot.server];
  return server.saved.exists() && !server.observed().present &&
         !same_place(slot.row.address, server.saved.observed().address);
}

void SlotAllocator::begin_table() {
  for (std::uint32_t i = 0; i < slots_.size(); ++i) slots_[i].seen = false;
}

bool SlotAllocator::on_row(const haproxy::BackendName& backend, const haproxy::ServerRow& row) {
  const auto number = slot_number(row.server, registry_.server_prefix());
  if (!number) return false;
  const std::uint32_t backend_number = table_.number_backend(backend);
  const std::uint32_t index =
      backend_number < ServerTable::kBackendsMax ? slots_.find_or_add(backend_number, *number) : SlotTable::kNone;
  if (index == SlotTable::kNone) return true;
  Slot& slot = slots_[index];
  slot.seen = true;
  slot.row = row;
  slot.row.backend = slot.row.server = {};  // These views point into the reply, and would dangle.
  slot.row.admin &= ~haproxy::kAdminConfigured;
  slot.is_clean = slot.in_maintenance() && (slot.is_clean || slot.is_fresh());
  return true;
}

void SlotAllocator::on_own_line(Instant now, Server& server) {
  if (server.slot.exists()) slots_.free(std::exchange(server.slot, SlotBinding{}).index(), now);
}

void SlotAllocator::end_table(Reporter& report) {
  has_read_ = true;
  if (slots_.count()) report.backends_changed();
}

SlotAllocator::Match SlotAllocator::match(Instant now, std::uint32_t index) {
  const Slot& slot = slots_[index];
  if (!slot.seen) return {};
  if (lacks_saved_address(slot)) {
    const bool is_pending = now < slot.address_due;
    table_[slot.server].set_listed(true);
    if (!is_pending) table_[slot.server].retry.on_observed();
    return {ServerTable::kNone, is_pending};
  }
  if (slot.server != Slot::kNone && !table_[slot.server].saved.exists()) {
    Server& server = table_[slot.server];
    const TaskRecord* const task = task_of(server, registry_);
    const bool has_address = task != nullptr && same_place(slot.row.address, task->endpoint());
    // The slot lacks the task's address. Either HAProxy has yet to apply it, or the command was lost or refused.
    if (!server.observed().present && slot.in_maintenance() && !has_address) {
      const bool is_pending = now < slot.address_due;
      server.set_listed(is_pending);
      if (options_.may_change_haproxy() && !is_pending) release(now, server);
      return {ServerTable::kNone, is_pending};
    }
  }
  if (slot.server == Slot::kNone || !table_[slot.server].task.has_record()) {
    const std::uint32_t row = find_row_by_address(now, slot);
    if (row != ServerTable::kNone) bind(index, row);
  }
  const bool is_marked = slot.row.admin != 0 && slot.row.weight > 0;
  if (slot.server != Slot::kNone && !is_marked && !table_[slot.server].saved.exists())
    table_[slot.server].slot.may_inherit_mark_ = false;
  return {slot.server, false};
}

/// Returns the ServerTable row for a slot that has no task yet, or kNone if the slot is free. A slot in maintenance
/// gets a row too, as long as it may have requests in flight.
std::uint32_t SlotAllocator::find_row_by_address(Instant now, const Slot& slot) {
  if (slot.is_free() && (slot.row.weight == 0 || slot.is_fresh())) return ServerTable::kNone;
  const haproxy::BackendName& backend = table_.backend_name(slot.pool);
  const std::uint32_t record = registry_.find_place(backend.view(), slot.row.address);
  if (record != Registry::kNone) {
    const std::uint32_t row = table_.find_or_add(backend, registry_[record].server);
    const bool has_another = row != ServerTable::kNone && table_[row].is_in_haproxy();
    if (!has_another) return row;
  }
  if (slot.is_free()) return ServerTable::kNone;
  const bool is_new = slot.server == Slot::kNone;
  const std::uint32_t row =
      is_new ? table_.find_or_add(backend, slot_name(slot.number, registry_.server_prefix())) : slot.server;
  // If the sidecar managed the previous HAProxy process too, it knows every slot that should be in use. This slot is
  // not among them, so do not wait for a task to claim it.
  const bool is_needless = (is_new && knows_all_used_) || duplicates_own_line(slot, record);
  if (row != ServerTable::kNone && is_needless) table_[row].task.abandon(now, true);
  return row;
}

/// Returns true if the task of `record` already has a server under its own name at the slot's address.
bool SlotAllocator::duplicates_own_line(const Slot& slot, std::uint32_t record) const {
  if (record == Registry::kNone) return false;
  const Server* const own = table_.find_server(table_.backend_name(slot.pool).view(), registry_[record].server.view());
  return own != nullptr && own->observed().present && !own->slot.exists() &&
         same_place(own->observed().address, slot.row.address);
}

/// Assigns the slot to `row`. If another row owned the slot, that row's state moves to `row`, and it is erased.
void SlotAllocator::bind(std::uint32_t index, std::uint32_t row) {
  Slot& slot = slots_[index];
  const std::uint32_t previous = std::exchange(slot.server, row);
  Server& server = table_[row];
  server.slot.index_ = index;
  server.slot.number_ = slot.number;
  server.slot.may_inherit_mark_ = true;
  server.set_id(slot.row.id);
  if (previous == Slot::kNone || previous == row) return;
  server.inherit_observation(table_[previous]);
  OldProcesses::inherit(server, table_[previous]);
  drains_.inherit(row, table_[previous]);
  table_.erase(previous);
}

void SlotAllocator::release(Instant now, Server& server) {
  const std::uint32_t index = std::exchange(server.slot, SlotBinding{}).index();
  Slot& slot = slots_[index];
  const Observed& observed = server.observed();
  const bool is_drained = observed.in_maintenance() && observed.drained;
  slot.is_clean = slot.is_fresh() || is_drained || (slot.is_clean && !observed.present);
  slots_.free(index, now);
  if (!std::exchange(slots_.pool(server.backend_number).someone_waits, false)) return;
  for (Server& other : table_.rows()) {
    const bool waits = other.retry.refusal() == haproxy::Outcome::kNoSlot;
    if (waits && other.backend_number == server.backend_number) other.retry.retry_at_once();
  }
  schedule_.plan_all();
}

bool SlotAllocator::must_give_way(const Server& server) const {
  if (!server.slot.exists() || !slots_.pool(server.backend_number).someone_waits) return false;
  const Observed& observed = server.observed();
  return server.decision().goal == Goal::kOut && has_lost_task(server) && observed.is_taken_out() && observed.drained &&
         !server.saved.exists() && options_.may_change_haproxy();
}

bool SlotAllocator::has_spare_slot(std::uint32_t backend_number) const {
  // The last slots are the likeliest to be free.
  for (std::uint32_t i = slots_.size(); i-- > 0;) {
    const Slot& slot = slots_[i];
    if (slot.pool != backend_number) continue;
    if (slot.is_free() || (slot.server != Slot::kNone && has_lost_task(table_[slot.server]))) return true;
  }
  return false;
}

std::uint32_t SlotAllocator::find_orphan(std::uint32_t record) const {
  const std::uint32_t backend_number = table_.backend_number(registry_[record].announcement->pool);
  if (slots_.pool(backend_number).slots == 0) return SlotTable::kNone;
  const Endpoint endpoint = registry_[record].endpoint();
  // If the task's etcd key predates this sidecar, match free slots too. The previous sidecar may have disabled the
  // task's slot, which makes the slot look free.
  const bool is_found_key = registry_.endpoints()[record].is_only_found();
  const auto is_orphan = [&](const Slot& slot) {
    if (slot.server == Slot::kNone) return !slot.is_free() || slot.row.weight > 0 || is_found_key;
    const Server& server = table_[slot.server];
    if (!server.task.has_record() || registry_.endpoints()[server.task.record()].is_taken()) return true;
    return server.task.record() == record && task_of(server, registry_) == nullptr;
  };
  for (std::uint32_t i = 0; i < slots_.size(); ++i) {
    const Slot& slot = slots_[i];
    if (!slot.seen || slot.pool != backend_number) continue;
    const Endpoint& address = lacks_saved_address(slot) ? table_[slot.server].last_known().address : slot.row.address;
    if (same_place(address, endpoint) && is_orphan(slot)) return i;
  }
  return SlotTable::kNone;
}

void SlotAllocator::adopt(Instant now, std::uint32_t index, std::uint32_t row) {
  bind(index, row);
  Server& server = table_[row];
  const bool was_in_maintenance = server.observed().in_maintenance();
  if (!lacks_saved_address(slots_[index])) server.observe_slot(now, slots_[index].row);
  if (server.observed().in_maintenance() && !was_in_maintenance) {
    drains_.watch(row);
    drains_.poll_soon(now);
  }
  schedule_.plan_all();
}

bool SlotAllocator::has_left_inherited_mark(const Server& server) const {
  if (!server.slot.may_inherit_mark_ || server.saved.exists() || !server.observed().is_operators()) return false;
  const TaskRecord* const task = task_of(server, registry_);
  return task != nullptr && !same_place(server.observed().address, task->endpoint());
}

bool SlotAllocator::may_be_in_unclaimed_slot(const TaskRecord& task, bool is_running) const {
  const std::uint32_t backend_number = table_.backend_number(task.announcement->pool);
  if (slots_.pool(backend_number).slots == 0) return false;
  const std::uint16_t port = task.announcement->port;
  for (const Server& server : table_.rows()) {
    if (!server.used || server.backend_number != backend_number || server.task.has_record()) continue;
    // A row is named after its slot until a task is matched to it. Skip other names, because their task is known.
    if (!slot_number(server.name.view(), registry_.server_prefix())) continue;
    if (server.old.may_exist() && server.old.address().port == port) return true;
    // Ignore a slot that an operator has drained or disabled, because it gets no new requests. Counting it would keep
    // the backend's tasks with the same port from being reported as drained until the sidecar forgets the slot.
    const Observed& observed = server.last_known();
    const bool is_in_use = is_running && observed.present && !observed.drained && !observed.is_operators();
    if (is_in_use && observed.address.port == port) return true;
  }
  return false;
}

bool SlotAllocator::has_unclaimed_slot_on_host(const TaskRecord& task) const {
  const std::uint32_t backend = table_.backend_number(task.announcement->pool);
  return slots_.pool(backend).slots > 0 && table_.any_of_backend(backend, [&](std::uint32_t row) {
    const Server& server = table_[row];
    return server.slot.exists() && !server.task.has_record() && server.last_known().is_enabled() &&
           same_host(server.last_known().address.addr, task.endpoint().addr);
  });
}

bool SlotAllocator::lack_tls_for(const Server& server) const {
  for (std::uint32_t i = 0; server.speaks_tls && i < slots_.size(); ++i) {
    if (slots_[i].seen && slots_[i].pool == server.backend_number && !slots_[i].row.uses_tls) return true;
  }
  return false;
}

SlotAllocator::Assignment SlotAllocator::assign(Instant now, std::uint32_t row) {
  const Server& server = table_[row];
  if (server.slot.exists()) return Assignment::kAssigned;
  if (server.retry.must_wait(now) || !server.task.has_record()) return Assignment::kLater;
  if (const std::uint32_t orphan = find_orphan(server.task.record()); orphan != SlotTable::kNone) {
    adopt(now, orphan, row);
    return Assignment::kLater;  // The slot already has the address, so the planned Step::kAdd is obsolete.
  }
  const std::uint32_t free = slots_.find_free(server.backend_number, registry_[server.task.record()].endpoint());
  if (free != SlotTable::kNone) {
    bind(free, row);
    return Assignment::kAssigned;
  }
  // Plan all servers again, so that the server of a lost task notices that it must give way.
  if (!std::exchange(slots_.pool(server.backend_number).someone_waits, true)) schedule_.plan_all();
  for (std::uint32_t i = 0; i < slots_.size(); ++i) {
    const Slot& slot = slots_[i];
    if (slot.server == Slot::kNone || slot.pool != server.backend_number) continue;
    const bool is_draining = slot.in_maintenance() && !table_[slot.server].task.has_record();
    if (is_draining || must_give_way(table_[slot.server])) return Assignment::kLater;  // This slot will soon be free.
  }
  return Assignment::kNoSlot;
}

FixedString<255> SlotAllocator::why_no_slot(const Server& server) const {
  const std::uint32_t slots = slots_.pool(server.backend_number).slots;
  if (slots == 0) return no_slots_text(server.backend.view(), registry_.server_prefix());
  return joined("all ", slots, " slots of the backend `", server.backend,
                "` are taken; enlarge its server-template, and reload HAProxy");
}

void SlotAllocator::on_added(const Server& server, Reporter& report) {
  if (std::exchange(slots_.pool(server.backend_number).no_dynamic, false)) report.backends_changed();
}

void SlotAllocator::on_address_accepted(Instant now, const Server& server) {
  if (server.slot.exists()) slots_[server.slot.index()].address_due = now + kAddressTimeout;
}

bool SlotAllocator::on_static_balance(Server& server, std::uint64_t batch, const haproxy::Traits& traits,
                                      std::string_view reply, Reporter& report) {
  if (server.backend_number >= ServerTable::kBackendsMax) return false;
  PoolNote& backend = slots_.pool(server.backend_number);
  if (!std::exchange(backend.no_dynamic, true)) report.backends_changed();
  if (!uses_slots(server.backend_number, traits)) return false;
  if (!std::exchange(backend.fixed_weights, true)) backend.fixed_batch = batch;
  retry_differently(server);
  schedule_.plan_all();
  if (!std::exchange(backend.told, true)) report.log(EventKind::kPoolBySlots, server, reply);
  return true;
}

bool SlotAllocator::on_fixed_weights(Server& server, std::uint64_t batch) {
  PoolNote& backend = slots_.pool(server.backend_number);
  if (backend.slots == 0 || !server.is_in_haproxy()) return false;
  if (!std::exchange(backend.fixed_weights, true)) backend.fixed_batch = batch;
  // The backend accepts only weight 0 and a server's configured weight, as we learned in `fixed_batch`. A command from
  // a later batch already respected that, so a retry cannot help.
  if (server.retry.last_batch() > backend.fixed_batch) return false;
  retry_differently(server);
  return true;
}

std::uint16_t SlotAllocator::allowed_weight(const Server& server, std::uint16_t weight) const {
  if (weight == 0 || !slots_.pool(server.backend_number).fixed_weights) return weight;
  const std::uint32_t configured = server.slot.exists()        ? slots_[server.slot.index()].row.configured_weight
                                   : server.observed().present ? server.configured_weight()
                                                               : 0;
  return configured == 0 ? weight : static_cast<std::uint16_t>(configured);
}

}  // namespace shoal::sidecar
