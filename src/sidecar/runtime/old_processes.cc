#include "sidecar/runtime/old_processes.h"

#include <algorithm>
#include <utility>

#include "sidecar/table/slots.h"

namespace shoal::sidecar {
namespace {

// The sidecar rescans its servers at this interval to find those that it must poll in old HAProxy processes, because a
// server without a task can leave rotation without any event. Each scan visits all servers.
constexpr Duration kOldPollInterval = 250ms;
// If the sidecar stops tracking ("abandons") an old process, the servers that may have requests there are not reported
// as drained for this long. Clients can keep such a process alive for hours.
constexpr Duration kAbandonedCountsFor = 24h;
// The sidecar tracks at most kOldMax old processes, each for a limited time. If a process can forward new requests to
// its successor, the sidecar polls all servers there well before abandoning it, to learn which are idle. That starts
// kPollAllAfter after the reload, or once kPollAllBehind further reloads have left old processes behind.
constexpr Duration kPollAllAfter = 10min;
constexpr std::size_t kPollAllBehind = haproxy::kOldMax - 2;

void report_if_drained(const Server& server, Goal goal, Reporter& report) {
  if (goal != Goal::kOut && goal != Goal::kAbsent) return;
  const bool has_requests = server.old.may_exist() || (server.observed().present && !server.observed().drained);
  if (!has_requests) report.log(EventKind::kServerDrained, server);
}

}  // namespace

void OldProcesses::on_retired(const haproxy::SessionEvent& event, const BackendCatalog& backends, bool has_read,
                              Reporter& report) {
  unread_[event.slot] = !has_read;
  hands_over_[event.slot] = false;
  for (Server& server : table_.rows()) {
    if (!server.used) continue;
    OldRequests::InProcess& old = server.old.processes_[event.slot];
    old = {};
    const Observed& observed = server.observed();
    if ((!observed.present && !server.retry.is_in_doubt()) || (observed.in_maintenance() && observed.drained)) continue;
    old.id = server.id() != 0 ? server.id() : server.preferred_id();
    old.backend_id = backends.id_of(server.backend.view());
    if (server.slot.exists()) old.slot_number = server.slot.number();
    old.state = State::kUnpolled;
    report.status_changed(server);
  }
  poll_soon();
  report.log(EventKind::kOldProcess, event.text);
}

void OldProcesses::on_count(const haproxy::SessionEvent& event, Reporter& report) {
  Server& server = table_[event.tag];
  OldRequests::InProcess& old = server.old.processes_[event.slot];
  if (!server.used || old.state != State::kPolled) return;
  old.in_flight = static_cast<std::uint16_t>(std::min<std::uint64_t>(event.in_flight, UINT16_MAX));
  old.was_idle = event.in_flight == 0;
  report.status_changed(server);
  if (event.in_flight > 0) return;
  old.state = State::kIdle;
  poll_soon();  // The session polls a limited number of servers at a time, and may have room for another.
  report_if_drained(server, server.old.goal_, report);
}

void OldProcesses::on_gone(Instant now, const haproxy::SessionEvent& event, Reporter& report) {
  const bool hands_over = hands_over_[event.slot];
  bool is_done = event.finished || (hands_over && !unread_[event.slot]);
  unread_[event.slot] = hands_over_[event.slot] = false;
  for (Server& server : table_.rows()) {
    const OldRequests::InProcess before = std::exchange(server.old.processes_[event.slot], {});
    if (!before.may_have_requests()) continue;
    if (!event.finished && !(hands_over && before.was_idle)) {
      server.old.in_abandoned_process_ = true;
      is_done = false;
    }
    report.status_changed(server);
    if (before.state == State::kPolled) report_if_drained(server, server.old.goal_, report);
  }
  if (!is_done) {
    abandoned_until_ = now + kAbandonedCountsFor;
    report.log(EventKind::kOldProcessGivenUp, event.text);
    return;
  }
  report.log(EventKind::kOldProcessEnded,
             event.finished ? event.text : "it has no request for a task, and hands new ones over");
}

void OldProcesses::remember_address(Server& server) {
  // If the replaced process lacked the server, keep the address from an earlier process.
  if (server.observed().present) server.old.address_ = server.observed().address;
}

void OldProcesses::poll_again(Server& server) {
  for (OldRequests::InProcess& old : server.old.processes_) {
    if (old.state == State::kIdle) old.state = State::kUnpolled;
  }
}

void OldProcesses::expire_abandoned(Instant now, Server& server, Reporter& report) const {
  if (!server.old.in_abandoned_process_) return;
  const TaskRecord* const task = task_of(server, inputs_.registry);
  if (task != nullptr && task->is_present() && now < abandoned_until_) return;
  server.old.in_abandoned_process_ = false;
  report.status_changed(server);
}

std::bitset<haproxy::kOldMax> OldProcesses::soon_abandoned(Instant now, const haproxy::RuntimeSession& session) const {
  std::bitset<haproxy::kOldMax> out;
  for (std::size_t process = 0; process < haproxy::kOldMax; ++process) {
    if (!hands_over_[process] || !session.has_old(process)) continue;
    const Instant since = session.old_since(process);
    std::size_t newer = 0;
    for (std::size_t other = 0; other < haproxy::kOldMax; ++other)
      newer += session.has_old(other) && since < session.old_since(other) ? 1 : 0;
    out[process] = newer >= kPollAllBehind || now - since >= kPollAllAfter;
  }
  return out;
}

void OldProcesses::poll(Instant now, haproxy::RuntimeSession& session) {
  if (!session.has_old() || now < poll_at_) return;
  poll_at_ = now + kOldPollInterval;
  const std::bitset<haproxy::kOldMax> polls_all = soon_abandoned(now, session);
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    Server& server = table_[row];
    if (!server.used) continue;
    const Goal goal = server.decision().goal;
    const bool has_new_goal = std::exchange(server.old.goal_, goal) != goal;
    const bool is_out = is_leaving(goal) || !server.last_known().in_rotation();
    if (has_new_goal || !is_out) poll_again(server);
    for (std::size_t process = 0; process < haproxy::kOldMax; ++process) {
      OldRequests::InProcess& old = server.old.processes_[process];
      if (has_new_goal) old.was_idle = false;
      if (old.state != State::kUnpolled || !(is_out || (polls_all[process] && !old.was_idle))) continue;
      if (polls_all[process]) session.skip_old_clients_wait(process);
      const bool is_slot = old.slot_number != OldRequests::kNoSlot;
      const auto name = is_slot ? slot_name(old.slot_number, inputs_.registry.server_prefix()) : server.name;
      if (session.watch_old(now, process, server.backend, name, old.id, row, old.backend_id))
        old.state = State::kPolled;
    }
  }
}

std::uint32_t OldProcesses::find_unclaimed_slot(const TaskRecord& task) const {
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    const Server& server = table_[row];
    if (!server.used || server.task.has_record() || server.is_in_haproxy() || !server.old.may_exist()) continue;
    if (!slot_number(server.name.view(), inputs_.registry.server_prefix())) continue;
    if (server.backend == task.announcement->pool.view() && same_place(server.old.address_, task.endpoint()))
      return row;
  }
  return ServerTable::kNone;
}

void OldProcesses::inherit(Server& server, const Server& previous) {
  server.old.processes_ = previous.old.processes_;
  server.old.in_abandoned_process_ = previous.old.in_abandoned_process_;
  for (OldRequests::InProcess& old : server.old.processes_) {
    // Poll again, because replies to the running poll are tagged with the row of `previous`.
    if (old.state == State::kPolled) old.state = State::kUnpolled;
  }
}

void OldProcesses::take_over(std::uint32_t row, std::uint32_t unclaimed) {
  inherit(table_[row], table_[unclaimed]);
  table_.erase(unclaimed);
}

}  // namespace shoal::sidecar
