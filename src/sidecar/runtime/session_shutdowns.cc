#include "sidecar/runtime/session_shutdowns.h"

#include "base/words.h"
#include "haproxy/runtime/session_list.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

bool SessionShutdowns::request(const TaskRecord& task, haproxy::RuntimeSession& session) {
  const std::uint32_t row = table_.find(task.announcement->pool, task.server.view());
  if (row == ServerTable::kNone) return false;
  const bool is_in_old_process = session.shut_down_old(row);
  if (!haproxy::retries_after_shutdown(session.info().version.view())) return is_in_old_process;
  (session.can_list_sessions() ? waiting_ : due_).insert(row);
  return true;
}

Instant SessionShutdowns::next_deadline() const {
  if (!due_.empty()) return Instant{};
  return earlier(waiting_.empty() ? kNever : list_at_, cut_.empty() ? kNever : cut_at_);
}

bool SessionShutdowns::add_shutdown(std::uint32_t row, haproxy::RuntimeSession& session) const {
  haproxy::Command command{.kind = haproxy::CommandKind::kShutdownSessions, .tag = row};
  command.backend = table_[row].backend;
  command.server = name_in_haproxy(table_[row], registry_.server_prefix());
  return session.add(command);
}

bool SessionShutdowns::add_cuts(Instant now, haproxy::RuntimeSession& session) {
  if (now < cut_at_) return false;
  cut_at_ = now + kCutGap;
  bool has_added = false;
  std::erase_if(cut_, [&](const auto& cut) {
    const Server& server = table_[cut.first];
    // A task with a valid token may have taken the row over.
    if (!server.used || server.token != cut.second || session.level() != haproxy::Level::kAdmin) return true;
    const Observed& observed = server.observed();
    const bool is_busy = observed.present && !observed.drained;
    if (is_busy && !observed.in_rotation()) has_added = add_shutdown(cut.first, session) || has_added;
    session.shut_down_old(cut.first, false);
    return !is_busy && !observed.in_rotation() && !server.old.may_exist();
  });
  return has_added;
}

bool SessionShutdowns::is_silent_and_out(std::uint32_t row) const {
  const Server& server = table_[row];
  const TaskRecord* const task = server.used ? task_of(server, registry_) : nullptr;
  return task != nullptr && task->silence.is_silent() && server.observed().present && !server.observed().in_rotation();
}

bool SessionShutdowns::add_commands(Instant now, haproxy::RuntimeSession& session) {
  if (now < next_deadline()) return false;
  // Only old HAProxy versions retry the aborted requests, and HAProxy may have been upgraded since request() was
  // called.
  const bool retries = haproxy::retries_after_shutdown(session.info().version.view());
  bool has_added = add_cuts(now, session);
  for (std::uint32_t row = 0; due_.take(row);) {
    if (!retries || !is_silent_and_out(row)) continue;
    has_added = add_shutdown(row, session) || has_added;
  }
  waiting_.erase_if([&](std::uint32_t row) { return !retries || !is_silent_and_out(row); });
  if (waiting_.empty() || now < list_at_) return has_added;
  list_at_ = now + kListGap;
  return session.add({.kind = haproxy::CommandKind::kShowSessions}) || has_added;
}

void SessionShutdowns::on_sessions(std::string_view reply) {
  for (std::uint32_t row = 0; waiting_.take(row);) due_.insert(row);
  while (!reply.empty()) {
    const std::optional<haproxy::ListedSession> listed = haproxy::parse_session(take_until(reply, '\n'));
    if (!listed || !listed->is_connecting) continue;
    const std::uint32_t row = table_.find_shown(listed->backend, listed->server, slots_, registry_.server_prefix());
    if (row != ServerTable::kNone && due_.contains(row)) waiting_.insert(row);
  }
  due_.erase_if([this](std::uint32_t row) { return waiting_.contains(row); });
}

}  // namespace shoal::sidecar
