// Tracks "former servers", which a task leaves behind in HAProxy when it changes its port. `shoal task` changes the
// port when it replaces a worker (its child process) that binds its own port, since the old and the new worker run side
// by side.
//
//   shoal-web-k3x         10.0.0.7:41000   The former server serves until the new one is in rotation, then drains.
//   shoal-web-k3x_41873   10.0.0.7:41873   This is the task's new server.
//
// Changing the address of a single server would not work. After `set server addr`, HAProxy 2.6 keeps sending requests
// over the connections that were busy at that moment, and no counter distinguishes the requests of the two ports.
#pragma once

#include <cstdint>

#include "announce/messages.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// Returns the record of the task that has moved from this server to another port, or null.
[[nodiscard]] const TaskRecord* moved_task_of(const Server& server, const Registry& registry);

/// Calls `visit(row)` for each former server of the task.
template <typename Visit>
void each_former_server(const TaskRecord& task, const ServerTable& table, const Registry& registry, Visit&& visit) {
  const TaskRecord& named = task.moved_from != Registry::kNone ? registry[task.moved_from] : task;
  table.each_with_stem(task.announcement->pool, named.server.view(), [&](std::uint32_t row) {
    if (table[row].name != task.server && moved_task_of(table[row], registry) == &task) visit(row);
  });
}

/// Returns true if another task has announced the endpoint that `task` has left.
[[nodiscard]] bool has_new_occupant(const Endpoint& former, const TaskRecord& task, const Registry& registry);

/// Returns whether a former server is still serving, is draining or is done, as HAProxy last reported.
[[nodiscard]] announce::MoveStage move_stage_of(const Server& former);

[[nodiscard]] inline const TaskRecord* present_or_moved_task(const Server& server, const Registry& registry) {
  const TaskRecord* const task = task_of(server, registry);
  return task != nullptr ? task : moved_task_of(server, registry);
}

}  // namespace shoal::sidecar
