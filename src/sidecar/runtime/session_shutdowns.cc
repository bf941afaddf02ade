#include "sidecar/runtime/session_shutdowns.h"

#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

bool SessionShutdowns::request(const TaskRecord& task, haproxy::RuntimeSession& session) {
  const std::uint32_t row = table_.find(task.announcement->pool, task.server.view());
  if (row == ServerTable::kNone) return false;
  const bool is_in_old_process = session.shut_down_old(row);
  if (!haproxy::retries_after_shutdown(session.info().version.view())) return is_in_old_process;
  rows_.insert(row);
  return true;
}

bool SessionShutdowns::add_commands(haproxy::RuntimeSession& session) {
  bool has_added = false;
  while (!rows_.empty()) {
    haproxy::Command command{.kind = haproxy::CommandKind::kShutdownSessions, .tag = rows_.pop()};
    const Server& server = table_[command.tag];
    const TaskRecord* const task = server.used ? task_of(server, registry_) : nullptr;
    const Observed& observed = server.observed();
    if (task == nullptr || !task->silence.is_silent() || !observed.present || observed.in_rotation()) continue;
    command.backend = server.backend;
    command.server = name_in_haproxy(server, registry_.server_prefix());
    // Another release may have taken over meanwhile.
    if (haproxy::retries_after_shutdown(session.info().version.view()) && session.add(command)) has_added = true;
  }
  return has_added;
}

}  // namespace shoal::sidecar
