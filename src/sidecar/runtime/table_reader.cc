#include "sidecar/runtime/table_reader.h"

#include <algorithm>
#include <utility>

#include "sidecar/table/explain.h"
#include "sidecar/table/former_servers.h"
#include "sidecar/table/slow_start.h"

namespace shoal::sidecar {

void TableReader::HandOverScan::add(const haproxy::ServerRow& shown, bool is_enabled) {
  if (std::exchange(backend, shown.backend) != shown.backend) has_enabled = has_hand_over = false;
  has_enabled |= is_enabled;
  has_hand_over |= shown.weight == 0 && (shown.server == "next" || shown.server == "hand-over");
  has_foreign_beside |= has_enabled && has_hand_over;
}

TableReader::Result TableReader::read_table(Instant now, std::string_view reply, Reporter& report) {
  haproxy::ServerStateReader reader(reply);
  if (!reader.is_table()) return Result::kMalformed;
  for (Server& server : table_.rows()) server.set_listed(false);
  slots_.begin_table();
  if (std::exchange(has_foreign_, false)) std::fill(foreign_.begin(), foreign_.end(), 0);
  hand_overs_ = {};
  adoption_.begin_table();
  std::uint32_t line = 0;
  for (haproxy::ServerRow shown; reader.next(shown);) {
    const std::uint32_t row = find_or_add_row(shown, report);
    if (row == ServerTable::kNone) continue;
    slots_.on_own_line(now, table_[row]);
    on_present(now, row, shown, report);
    table_[row].observe_line(++line);
  }
  adoption_.end_table();
  slots_.end_table(report);

  Result result = Result::kRead;
  for (std::uint32_t slot = 0; slot < slots_.slots().size(); ++slot) {
    const SlotAllocator::Match match = slots_.match(now, slot);
    if (match.is_address_pending) result = Result::kAddressPending;
    if (match.row != ServerTable::kNone) on_present(now, match.row, slots_.slots()[slot].row, report);
  }
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    Server& server = table_[row];
    old_.expire_abandoned(now, server, report);
    if (server.used && !server.is_listed()) on_absent(now, row, report);
  }
  return result;
}

std::uint32_t TableReader::find_or_add_row(const haproxy::ServerRow& shown, Reporter& report) {
  if (!shown.server.starts_with(inputs_.registry.server_prefix())) {
    const bool is_enabled = (shown.admin & ~haproxy::kAdminConfigured) == 0 && shown.weight > 0 && shown.op_state != 0;
    if (is_enabled) ++foreign_[table_.backend_number(shown.backend)];
    has_foreign_ = has_foreign_ || is_enabled;
    hand_overs_.add(shown, is_enabled);
    return adoption_.on_row(shown, report);
  }
  const auto backend = haproxy::BackendName::parse(shown.backend);
  const auto name = haproxy::ServerName::parse(shown.server);
  if (!backend || !name || slots_.on_row(*backend, shown)) return ServerTable::kNone;
  return table_.find_or_add(*backend, *name);
}

bool TableReader::read_row(Instant now, std::uint32_t row, std::string_view reply, Reporter& report) {
  const Server& server = table_[row];
  auto shown = haproxy::parse_server(reply, server.backend.view(), server.name.view());
  if (!shown) return false;
  if (!shown->is_there) {
    on_absent(now, row, report);
    return true;
  }
  // `show stat` does not say whether a server was added with `check`.
  shown->row.has_check = server.observed().present ? server.observed().has_check
                                                   : backends_.server_options(server.backend.view()).has_check();
  on_present(now, row, shown->row, report);
  return true;
}

void TableReader::on_present(Instant now, std::uint32_t row, const haproxy::ServerRow& shown, Reporter& report) {
  Server& server = table_[row];
  if (task_of(server, inputs_.registry) == nullptr) {
    const std::uint32_t record = inputs_.registry.find_server(server.backend.view(), server.name.view());
    if (record == Registry::kNone) {
      abandon(now, server, inputs_.registry);
      // Keep the link to a task that has moved to another port. Otherwise this server's `server-template` slot could be
      // wrongly matched to an etcd key that still has the old address.
      if (moved_task_of(server, inputs_.registry) == nullptr) server.task.release(now);
    } else {
      table_.claim(row, record);
    }
  }
  SlowStart::on_row(now, server, shown);
  if (server.retry.on_observed()) report.status_changed(server);
  const Observed before = server.observed();
  server.observe(now, shown);
  drains_.on_observed(now, row, before.in_maintenance());
  const Observed& after = server.observed();
  const bool has_changed = !before.present || before.admin != after.admin || before.weight != after.weight ||
                           before.is_check_disabled != after.is_check_disabled;
  if (has_changed) {
    report.file_changed();
    server.retry.on_progress();
  }
  // Clear a recorded refusal once the server is in rotation. Keep it if the server should be leaving, because in that
  // case HAProxy has refused to take it out.
  if (server.retry.is_refused() && after.in_rotation() && !is_leaving(server.decision().goal)) {
    server.retry.clear_refusal();
  }
  if (has_changed || before.op_state != after.op_state) on_transition(now, server, before, report);
}

void TableReader::on_transition(Instant now, Server& server, const Observed& before, Reporter& report) {
  const Observed& after = server.observed();
  report.status_changed(server);
  if (after.is_down() != before.is_down()) report.file_changed();
  if (after.in_rotation() && !before.in_rotation()) {
    DrainPoller::on_entered_rotation(server);
    const TaskRecord* const task = task_of(server, inputs_.registry);
    const bool is_first = task != nullptr && server.task.count_once(task->announcement.ready_since());
    if (is_first && task->membership.status() != MemberStatus::kRemembered) {
      report.times().to_rotation.add(now - task->announcement.ready_since());
    }
    report.log(EventKind::kServerInRotation, server);
  }
  // Skip the events below while the server is being restored after a reload. Its state is either temporary or already
  // logged.
  if (server.saved.exists()) return;
  const bool was_idle = before.present && before.admin == 0 && before.weight == 0 && before.is_up();
  if (server.is_on_standby() && after.admin == 0 && !was_idle) report.log(EventKind::kServerOnStandby, server);
  if (after.is_operators() && !before.is_operators()) report.log(EventKind::kServerHeldByOperator, server);
  if (after.is_taken_out() && before.present && !before.is_taken_out()) {
    drains_.on_left_rotation(now, server);
    report.log(EventKind::kServerOut, server, why_out(server.decision().cause));
  }
}

void TableReader::on_absent(Instant now, std::uint32_t row, Reporter& report) {
  Server& server = table_[row];
  if (server.retry.on_observed()) report.status_changed(server);
  if (server.slot.exists() && inputs_.options.may_change_haproxy()) slots_.release(now, server);
  if (server.observed().present) {
    server.observe_absence();
    DrainPoller::on_deleted(server);
    server.retry.on_progress();
    report.file_changed();
    report.status_changed(server);
  }
  if (server.saved.exists()) return;
  // A server that cannot be added keeps its row, because the row stores the reason for the failure.
  if (!rotation_.needs_row(now, server) && !server.old.may_exist()) table_.erase(row);
}

}  // namespace shoal::sidecar
