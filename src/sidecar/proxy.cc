#include "sidecar/proxy.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kAddressTakes = 1s;  // At most, from HAProxy's yes until its table shows the slot's new address.
constexpr Duration kAddressPoll = 10ms;

haproxy::SessionOptions session_options(const Options& options, std::size_t number) {
  haproxy::SessionOptions session = options.session;
  session.is_master = options.is_master[number];
  return session;
}

}  // namespace

Proxy::Proxy(Shared& shared, std::size_t number, Rng rng, Instant now)
    : number_(static_cast<std::uint8_t>(number)),
      shared_(shared),
      options_(shared.options),
      registry_(shared.registry),
      session_(session_options(options_, number), rng, now),
      table_(servers_max(options_)),
      slots_(ServerTable::kPoolsMax),
      crashes_(ServerTable::kPoolsMax + 1),
      rows_(options_.registry.members_max),
      touched_(servers_max(options_)),
      dependent_(servers_max(options_)),
      uncounted_(servers_max(options_)),
      next_read_at_(now),
      batch_not_before_(now),
      drain_poll_(options_.drain_poll_min),
      check_poll_(options_.check_poll_min),
      shares_(ServerTable::kPoolsMax + 1) {
  while (!shares_.full()) shares_.emplace_back();
}

// ---- the runtime socket

void Proxy::on_connected(Instant now, haproxy::Stream stream, Outbox& out) {
  session_.on_connected(now, stream, out.session(number_));
  take_session_events(now, out);
}

void Proxy::on_connect_failed(Instant now, haproxy::Stream stream, std::string_view text, bool nobody_listens,
                              Outbox& out) {
  session_.on_connect_failed(now, stream, text, nobody_listens, out.session(number_));
  take_session_events(now, out);
}

void Proxy::on_bytes(Instant now, haproxy::Stream stream, Bytes bytes, Outbox& out) {
  session_.on_bytes(now, stream, bytes, out.session(number_));
  take_session_events(now, out);
}

void Proxy::on_closed(Instant now, haproxy::Stream stream, Outbox& out) {
  session_.on_closed(now, stream, out.session(number_));
  take_session_events(now, out);
}

void Proxy::on_deadline(Instant now, Outbox& out) {
  if (now < session_.next_deadline()) return;
  session_.on_deadline(now, out.session(number_));
  take_session_events(now, out);
}

void Proxy::go_on(Instant now, Outbox& out) {
  const bool was_gone = std::exchange(gone_, is_gone());
  if (gone_ != was_gone) shared_.all_standings_changed();
  act(now, out);
  watch_old(now);
}

// ---- facts

void Proxy::fact_changed(Instant now, std::uint32_t index, const Wanted& goal, bool left_a_server) {
  const TaskRecord& fact = registry_[index];
  const auto pool = haproxy::BackendName::parse(fact.announcement->pool);
  if (!pool) return;
  const bool wants_rotation = goal.goal == Goal::kInRotation || goal.goal == Goal::kUnverified;
  next_old_at_ = now;
  if (left_a_server && rows_[index] > 0) touched_.insert(rows_[index] - 1);
  std::uint32_t row = table_.find(pool->view(), fact.server.view());
  const bool has_none = row == ServerTable::kNone || !(table_[row].observed.present || table_[row].bound());
  const std::uint32_t orphan = has_none ? find_orphan(index) : SlotTable::kNone;
  const std::uint32_t old_stray = has_none ? find_old_stray(index) : ServerTable::kNone;
  const bool stands_there = orphan != SlotTable::kNone || old_stray != ServerTable::kNone;
  if (row == ServerTable::kNone && (wants_rotation || stands_there)) {
    row = table_.find_or_add(*pool, fact.server);
    if (row == ServerTable::kNone) ++shared_.counts.table_full;
  }
  if (row == ServerTable::kNone) return;
  if (table_[row].observed.in_rotation())
    table_[row].timed_from = fact.announcement.ready_since();  // It was there before its word.
  if (orphan != SlotTable::kNone) adopt_slot(now, orphan, row);
  if (old_stray != ServerTable::kNone) take_over_old(old_stray, row);
  Server& server = table_[row];
  server.fact = index;
  rows_[index] = row + 1;
  server.stray_since = kNever;
  server.superseded = false;
  server.retry_at = kNever;  // What has changed deserves a try at once.
  const NextStep next = next_step(goal, fact.endpoint(), server.observed, now);
  const bool is_asked = goal.ask != Ask::kNothing;
  const bool has_moved = server.observed.present && !same_place(server.observed.address, fact.endpoint());
  // What was seen in this absence says nothing of the next one, nor of what its task has left behind.
  if (!is_asked || has_moved) server.answer = PlaceAnswer{};
  if (next.step != Step::kNone || is_asked || server.leaving != Leaving::kNotAsked) touched_.insert(row);
  plan_at_ = earlier(plan_at_, earlier(next.not_before, goal.changes_at));
  if (server.observed.in_maintenance() && !server.observed.drained) drain_poll_at_ = now;
}

const Server* Proxy::find(const TaskRecord& fact) const {
  const std::uint32_t row = table_.find(fact.announcement->pool, fact.server.view());
  return row == ServerTable::kNone ? nullptr : &table_[row];
}

bool Proxy::may_take(const TaskRecord& fact) const {
  if (!table_.may_have_pool(fact.announcement->pool)) return false;
  if (!has_read_ || options_.reads_only) return true;
  const PoolNote& note = slots_.pool(table_.find_number(fact.announcement->pool));
  return note.slots > 0 || (!note.no_dynamic && options_.method != Method::kSlots);
}

// ---- what HAProxy says

void Proxy::take_session_events(Instant now, Outbox& out) {
  auto& events = out.session(number_).events;
  for (const haproxy::SessionEvent& event : events) {
    switch (event.kind) {
      case haproxy::SessionEvent::Kind::kUp: take_up(now, event, out); break;
      case haproxy::SessionEvent::Kind::kDown:
        has_read_ = false;
        crashes_.lost(now, event.unanswered ? batch_ : 0);
        log_event(out, EventKind::kHaproxyDown, nullptr, event.text);
        shared_.all_standings_changed();
        break;
      case haproxy::SessionEvent::Kind::kRetired: take_retired(event, out); break;
      case haproxy::SessionEvent::Kind::kOldCount: take_old_count(event, out); break;
      case haproxy::SessionEvent::Kind::kOldGone: take_old_gone(event, out); break;
      case haproxy::SessionEvent::Kind::kReply: take_reply(now, event, out); break;
      case haproxy::SessionEvent::Kind::kBatchDone:
        crashes_.answered(batch_);
        // A table that cannot be read (a socket below operator level) is not asked for in a tight loop.
        batch_not_before_ = now + (has_read_ ? options_.batch_gap : options_.refusal_backoff_min);
        break;
    }
  }
  events.clear();
}

void Proxy::take_up(Instant now, const haproxy::SessionEvent& event, Outbox& out) {
  has_read_ = false;
  dirty_ = true;
  next_read_at_ = now;
  batch_not_before_ = now;
  log_event(out, event.replaced ? EventKind::kHaproxyReplaced : EventKind::kHaproxyUp, nullptr, event.text);
  const std::string_view fault = session_.traits().fault;
  if (!fault.empty() && fault != std::exchange(fault_told_, fault)) {
    log_event(out, EventKind::kHaproxyFault, nullptr, fault);
  }
  const haproxy::Level level = session_.level();
  const bool is_low = level == haproxy::Level::kUser || level == haproxy::Level::kOperator;
  if (is_low && !std::exchange(level_told_, true)) {
    log_event(out, EventKind::kSocketLevel, nullptr, level == haproxy::Level::kUser ? "user" : "operator");
  }
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    Server& server = table_[i];
    if (!server.used) continue;
    // Another process knows nothing of the old one's servers.
    if (event.replaced) {
      if (server.observed.present) server.old_place = server.observed.address;  // Else that of a process before.
      server.observed = Observed{};
      server.slot = Slot::kNone;
      server.has_checks_withheld = server.has_init_state = false;
    }
    server.is_asked_for = false;
    server.last_step = Step::kNone;
    server.retry_at = kNever;
    server.refusals = 0;
    server.refused = haproxy::Outcome::kDone;
    server.refusal.clear();
  }
  if (event.replaced) {
    slots_.clear();
    shared_.pools_changed = true;
    take_death(now, out);
  } else {
    crashes_.still_there();
  }
  shared_.all_standings_changed();
}

void Proxy::take_reply(Instant now, const haproxy::SessionEvent& event, Outbox& out) {
  switch (event.command) {
    case haproxy::CommandKind::kShowInfo:
    case haproxy::CommandKind::kWaitForThreads: return;
    case haproxy::CommandKind::kShowBackend: {
      haproxy::BackendReader reader(event.text);
      if (!reader.is_table()) return;
      const std::uint64_t pools_hash = hash64(as_bytes(event.text));
      if (pools_hash == pools_hash_) return;
      pools_hash_ = pools_hash;
      shared_.pools_changed = true;
      table_.begin_pools();
      for (std::string_view name; reader.next(name);) {
        if (const auto pool = haproxy::BackendName::parse(name)) table_.add_pool(*pool);
      }
      return;
    }
    case haproxy::CommandKind::kShowPools: pools_.read(event.text); return tell_balance_fault(out);
    case haproxy::CommandKind::kShowCounts: return take_counts(event.text);
    case haproxy::CommandKind::kShowTlsFiles: return take_tls_files(event);
    case haproxy::CommandKind::kShowServersState: return take_table(now, event.text, out);
    case haproxy::CommandKind::kShowStat: return take_stat_row(event, out);
    case haproxy::CommandKind::kAddServer:
    case haproxy::CommandKind::kEnableHealth:
    case haproxy::CommandKind::kEnableServer:
    case haproxy::CommandKind::kEnableCookies:
    case haproxy::CommandKind::kSetCookieKey:
    case haproxy::CommandKind::kSetState:
    case haproxy::CommandKind::kSetWeight:
    case haproxy::CommandKind::kSetMaxconn:
    case haproxy::CommandKind::kSetHealthDown:
    case haproxy::CommandKind::kSetAddress:
    case haproxy::CommandKind::kDelServer: return take_step_reply(now, event, out);
  }
}

// ---- its table

void Proxy::take_table(Instant now, std::string_view reply, Outbox& out) {
  haproxy::ServerStateReader reader(reply);
  if (!reader.is_table()) return;  // The next batch asks again.
  for (std::uint32_t i = 0; i < table_.size(); ++i) table_[i].seen = false;
  for (std::uint32_t i = 0; i < slots_.size(); ++i) slots_[i].seen = false;
  shared_.strangers.begin_table(static_cast<std::uint8_t>(number_));
  has_foreign_ = false;
  for (haproxy::ServerRow row; reader.next(row);) take_row(now, row, out);
  shared_.strangers.end_table(static_cast<std::uint8_t>(number_));
  const bool waits_for_an_address = see_slots(now, out);
  shared_.counts.malformed_rows += reader.malformed();
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    if (table_[i].has_given_up) forget_given_up(table_[i]);
    if (table_[i].used && !table_[i].seen) take_absence(now, i);
  }
  if (!has_read_) shared_.all_standings_changed();
  has_read_ = true;
  compared_at_ = now;
  tell_pool_fault(out);
  dirty_ = true;
  next_read_at_ = now + (waits_for_an_address ? kAddressPoll : options_.reconcile_interval);
  if (!waits_for_a_check()) return;
  next_read_at_ = now + check_poll_;
  check_poll_ = std::min(check_poll_ * 2, options_.reconcile_interval);
}

/// HAProxy's check decides when they come into rotation, and only its table tells that it has.
bool Proxy::waits_for_a_check() const {
  if (!options_.check_first) return false;
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    const Server& server = table_[i];
    const bool is_enabled = server.used && server.observed.present && server.observed.admin == 0;
    if (is_enabled && server.observed.weight > 0 && !server.observed.in_rotation()) return true;
  }
  return false;
}

void Proxy::take_row(Instant now, const haproxy::ServerRow& row, Outbox& out) {
  if (row.server.substr(0, options_.registry.server_prefix.size()) != options_.registry.server_prefix.view()) {
    return take_foreign_row(now, row, out);
  }
  const auto pool = haproxy::BackendName::parse(row.backend);
  const auto name = haproxy::ServerName::parse(row.server);
  if (!pool || !name) return;
  if (take_slot_row(*pool, row)) return;
  const std::uint32_t index = table_.find_or_add(*pool, *name);
  if (index == ServerTable::kNone) {
    ++shared_.counts.table_full;
    return;
  }
  see(now, index, row, out);
}

/// What HAProxy shows of this server of ours.
void Proxy::see(Instant now, std::uint32_t index, const haproxy::ServerRow& row, Outbox& out) {
  Server& server = table_[index];
  if (!has_task(server)) {
    const std::uint32_t fact = registry_.find_server(server.pool.view(), server.name.view());
    server.fact = fact;
    if (server.fact != Registry::kNone) {
      rows_[fact] = index + 1;
      server.stray_since = kNever;
      server.superseded = false;
    } else if (server.stray_since == kNever) {
      server.stray_since = now;
    }
  }
  const Observed before = server.observed;
  Observed& seen = server.observed;
  server.seen = true;
  if (std::exchange(server.in_doubt, false) && has_task(server)) shared_.standing_changed(server.fact);
  server.show(row);
  server.was_in_rotation = seen.in_rotation();
  server.was_serving = seen.admin == 0 && seen.weight > 0;
  if (seen.in_maintenance() && !seen.drained) uncounted_.insert(index);
  if (!seen.in_maintenance()) {
    seen.maintenance_since = kNever;
    seen.drained = false;
    seen.delete_refusals = 0;
  } else if (!before.in_maintenance()) {
    seen.maintenance_since = now;
    seen.drained = false;
    seen.delete_refusals = 0;
    server.in_flight = 0;
    drain_poll_at_ = now;
  }
  const bool moved = !before.present || before.admin != seen.admin || before.weight != seen.weight;
  if (moved) ++shared_.file_changes;
  if (moved) server.last_step = Step::kNone;
  // Who is to leave and is still in rotation has been refused that.
  const auto is_wanted_there = [&] {
    const Goal goal = wanted_of(now, server).goal;
    return goal == Goal::kInRotation || goal == Goal::kUnverified || goal == Goal::kNone;
  };
  if (server.refused != haproxy::Outcome::kDone && seen.in_rotation() && is_wanted_there()) {
    server.refused = haproxy::Outcome::kDone;
    server.refusal.clear();
    server.refusals = 0;
  }
  if (moved || before.op_state != seen.op_state) note_transition(server, before, out);
}

void Proxy::take_absence(Instant now, std::uint32_t index) {
  Server& server = table_[index];
  if (std::exchange(server.in_doubt, false) && has_task(server)) shared_.standing_changed(server.fact);
  if (server.bound() && may_change_haproxy()) unbind(now, server);
  if (server.observed.present) {
    ++shared_.file_changes;
    server.observed = Observed{};
    server.in_flight = 0;
    server.last_step = Step::kNone;
    if (has_task(server)) shared_.standing_changed(server.fact);
  }
  const Wanted goal = wanted_of(now, server);
  // A wanted one stays in the table even while it cannot be added: it holds the reason.
  // One that an old process may have requests for stays too.
  const bool is_wanted = goal.goal == Goal::kInRotation || goal.goal == Goal::kUnverified;
  if (!is_wanted && !keeps_row(now, server, goal) && !server.has_old()) table_.erase(index);
}

void Proxy::note_transition(Server& server, const Observed& before, Outbox& out) {
  const Observed& seen = server.observed;
  if (has_task(server)) shared_.standing_changed(server.fact);
  if (seen.in_rotation() && !before.in_rotation()) {
    note_times(server);
    log_event(out, EventKind::kServerInRotation, &server, {});
  }
  if (seen.is_operators() && !before.is_operators()) {
    log_event(out, EventKind::kServerHeldByOperator, &server, {});
  }
  const bool ours_out = seen.in_maintenance() && seen.weight == 0;
  const bool was_serving = before.present && (before.weight > 0 || !before.in_maintenance());
  if (ours_out && was_serving) {
    drain_poll_ = options_.drain_poll_min;
    server.out_since = shared_.now;
    log_event(out, EventKind::kServerOut, &server, why_out(server));
  }
}

// ---- counters and the answers to steps

/// What one row says of a step, in place of the whole table.
void Proxy::take_asked_row(Instant now, std::uint32_t index, std::string_view reply, Outbox& out) {
  Server& server = table_[index];
  touched_.insert(index);
  auto seen = haproxy::parse_server(reply, server.pool.view(), server.name.view());
  if (!seen) {
    next_read_at_ = now;
  } else if (seen->is_there) {
    seen->row.has_check =
        server.observed.present ? server.observed.has_check : options_of(server.pool.view()).has_check();
    see(now, index, seen->row, out);
  } else {
    take_absence(now, index);
  }
}

void Proxy::take_stat_row(const haproxy::SessionEvent& event, Outbox& out) {
  Server& server = table_[event.tag];
  if (!server.used) return;
  const bool is_asked_for = std::exchange(server.is_asked_for, false);
  if (is_asked_for) take_asked_row(shared_.now, event.tag, event.text, out);
  if (event.outcome != haproxy::Outcome::kDone || !server.used) return;
  if (is_asked_for && !server.observed.in_maintenance()) return;
  if (!server.observed.in_maintenance()) return take_details(server, event.text, out);
  const haproxy::ServerName name = name_in_haproxy(server);
  const auto counters = haproxy::parse_counters(event.text, server.pool.view(), name.view());
  if (!counters) return;
  const std::uint64_t before = std::exchange(server.in_flight, counters->queued + counters->sessions);
  if (server.in_flight != before && has_task(server)) shared_.standing_changed(server.fact);
  if (server.in_flight > 0 || server.observed.drained) return;
  server.observed.drained = true;
  if (server.out_since != kNever) shared_.times.drains.add(shared_.now - std::exchange(server.out_since, kNever));
  touched_.insert(event.tag);
  drain_poll_ = options_.drain_poll_min;
  if (has_task(server)) shared_.standing_changed(server.fact);
  // Nobody's, and out before we came: another task may have it.
  const bool is_spare = server.bound() && server.fact == Registry::kNone;
  if (is_spare && may_change_haproxy()) return take_absence(shared_.now, event.tag);
  if (!server.has_old()) log_event(out, EventKind::kServerDrained, &server, {});
}

void Proxy::take_step_reply(Instant now, const haproxy::SessionEvent& event, Outbox& out) {
  Server& server = table_[event.tag];
  if (!server.used) return;
  switch (event.outcome) {
    case haproxy::Outcome::kDone:
      if (event.command == haproxy::CommandKind::kAddServer) {
        log_event(out, EventKind::kServerAdded, &server, {});
      }
      if (event.command == haproxy::CommandKind::kSetAddress && server.bound()) {
        slots_[server.slot].address_due = now + kAddressTakes;
      }
      if (event.command == haproxy::CommandKind::kDelServer) {
        log_event(out, EventKind::kServerDeleted, &server, {});
      }
      return;
    case haproxy::Outcome::kNoCheck:           // Nothing to enable: it was added with other options.
    case haproxy::Outcome::kAlreadyThere:      // The table shows what is there.
    case haproxy::Outcome::kNoSuchServer:      // Likewise: its add was refused, or it is deleted already.
    case haproxy::Outcome::kNotInMaintenance:  // Likewise.
      return;
    case haproxy::Outcome::kIdTaken:
      ++server.id_attempt;
      server.last_step = Step::kNone;  // Another id is another try: at once.
      return;
    case haproxy::Outcome::kStillUsed:
      ++server.observed.delete_refusals;
      server.retry_at = now + backoff(server, options_.drain_poll_max);
      return;
    case haproxy::Outcome::kFixedWeights:
      if (take_fixed_weights(server)) return;
      return take_refusal(now, server, event, out);
    case haproxy::Outcome::kStaticBalance:
      if (take_static_pool(server, event, out)) return;
      return take_refusal(now, server, event, out);
    case haproxy::Outcome::kNoSuchBackend:
    case haproxy::Outcome::kPermissionDenied:
    case haproxy::Outcome::kNoSlot:  // These two are never HAProxy's.
    case haproxy::Outcome::kLeftOut:
    case haproxy::Outcome::kRefused: return take_refusal(now, server, event, out);
  }
}

void Proxy::take_refusal(Instant now, Server& server, const haproxy::SessionEvent& event, Outbox& out) {
  ++proxy_counts_.refused;
  // The first refusal of a batch names the cause; those after it follow from it.
  if (server.refused_in_batch == batch_) return;
  server.refused_in_batch = batch_;
  // It serves on, and others may have gone by the next try: then it is judged anew.
  const bool is_to_leave = server.leaving == Leaving::kLetGo && server.last_step == Step::kTakeOut;
  if (is_to_leave && server.observed.in_rotation()) server.leaving = Leaving::kKept;
  const haproxy::Traits& traits = session_.traits();
  FixedString<200> printable;
  for (const char c : (traits.dynamic_servers ? event.text : traits.fault).substr(0, 200)) {
    if (!printable.append(std::string_view(c >= ' ' && c <= '~' ? &c : " ", 1))) break;
  }
  std::string_view text = printable.view();
  while (!text.empty() && text.back() == ' ') text.remove_suffix(1);
  if (server.retry_at != kNever && server.refusals > 0) {  // The same step again: its wait is shorter than a refusal's.
    --server.refusals;
    server.retry_at = kNever;
  }
  note_refusal(now, server, event.outcome, FixedString<200>(text), out);
}

void Proxy::note_refusal(Instant now, Server& server, haproxy::Outcome why, const FixedString<200>& text, Outbox& out) {
  const FixedString<200> before = std::exchange(server.refusal, text);
  server.refused = why;
  if (server.retry_at == kNever) server.retry_at = now + backoff(server, options_.refusal_backoff_min);
  if (server.refusal == before) return;
  if (has_task(server)) shared_.standing_changed(server.fact);
  log_event(out, EventKind::kServerRefused, &server, server.refusal);
}

void Proxy::log_event(Outbox& out, EventKind kind, const Server* server, std::string_view text) {
  if (out.events.full()) {
    ++shared_.counts.events_dropped;
    return;
  }
  Event& event = out.events.emplace_back();
  event.kind = kind;
  event.proxy = number_;
  event.text.assign_cut(text);
  if (server == nullptr) return;
  event.server = name_in_haproxy(*server);
  event.pool = server->pool;
  event.place = server->observed.address;
  if (!has_task(*server)) return;
  event.node = registry_[server->fact].node;
  event.place = registry_[server->fact].endpoint();
}

}  // namespace shoal::sidecar
