#include "sidecar/table/reporter.h"

#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {

Event* Reporter::log(EventKind kind, std::string_view text) {
  if (out_.events.full()) return nullptr;
  Event& event = out_.events.emplace_back();
  event.kind = kind;
  event.proxy = instance_;
  event.text.assign_cut(text);
  return &event;
}

Event* Reporter::log(EventKind kind, const TaskRecord& task, std::string_view text) {
  Event* const event = log(kind, text);
  if (event == nullptr) return nullptr;
  event->node = task.node;
  event->server = task.server;
  if (const auto pool = haproxy::BackendName::parse(task.announcement->pool)) event->pool = *pool;
  event->place = task.endpoint();
  return event;
}

Event* Reporter::log(EventKind kind, const Server& server, std::string_view text) {
  Event* const event = log(kind, text);
  if (event == nullptr) return nullptr;
  event->server = name_in_haproxy(server, registry_.server_prefix());
  event->pool = server.backend;
  event->place = server.observed().address;
  if (const TaskRecord* const task = task_of(server, registry_)) {
    event->node = task->node;
    event->place = task->endpoint();
  } else if (const TaskRecord* const moved = moved_task_of(server, registry_)) {
    event->node = moved->node;
  }
  return event;
}

void Reporter::status_changed(const Server& server) {
  if (const TaskRecord* const moved = moved_task_of(server, registry_)) status_changed(moved->index);
  const TaskRecord* const task = task_of(server, registry_);
  if (task == nullptr) return;
  if (!task->announcement->role.is_alternative) return status_changed(task->index);
  registry_.each_of_node(registry_.node_of(*task).index, [this](std::uint32_t index) { status_changed(index); });
}

void Reporter::all_statuses_changed() {
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    if (registry_[i].used && registry_[i].announcement.exists()) status_changed(i);
  }
}

}  // namespace shoal::sidecar
