#include "app/task/task_statements.h"

#include "reactor/system.h"

namespace shoal::app {

TaskStatements::TaskStatements(const TaskParts& task) : task_(task), worker_id_base_(reactor::entropy_u64()) {}

void TaskStatements::say(std::size_t service) {
  if (task_.config.task.is_portless) return;
  // A new worker may start to accept connections for the other services a little later than for service 0. Until it
  // does, leave their announced state unchanged.
  if (service > 0 && !accepts_at(service)) return;
  if (!is_well(service)) return say_unready(service);
  const std::uint16_t port = task_.services.port(service);
  const std::uint16_t weight = task_.services.weight(service);
  announced_warm_up_ = warm_up();
  task_.announcements.set_ready(service, port, weight, announced_warm_up_);
  task_.etcd.say_ready(service, {task_.announcements.own_address().addr, port}, weight, announced_warm_up_);
}

void TaskStatements::say_all() {
  for (std::size_t i = 0; i < task_.services.size(); ++i) say(i);
}

void TaskStatements::say_unready(std::size_t service) {
  task_.announcements.set_unready(service);
  task_.etcd.step_aside(service);
}

void TaskStatements::say_if_worker_changed() {
  if (task_.supervisor.is_serving() && announced_warm_up_ != warm_up()) say_all();
}

bool TaskStatements::accepts_at(std::size_t service) const {
  return (task_.workers.accepts(task_.supervisor.generation()) >> service & 1U) != 0;
}

bool TaskStatements::is_stopped(std::size_t service) const {
  return (task_.workers.stopped_services() >> service & 1U) != 0;
}

bool TaskStatements::is_well(std::size_t service) const {
  return task_.services.is_healthy(service) && !is_stopped(service);
}

WarmUp TaskStatements::warm_up() const {
  const Duration duration = task_.config.task.warm_up;
  if (duration == Duration{}) return {};
  return {static_cast<std::uint16_t>(std::chrono::ceil<std::chrono::seconds>(duration).count()),
          static_cast<std::uint16_t>((worker_id_base_ + task_.supervisor.generation()) % WarmUp::kWorkerIds)};
}

}  // namespace shoal::app
