// TaskStatements announces each of the task's services as ready or unready, both by gossip and in etcd.
#pragma once

#include <cstddef>
#include <cstdint>

#include "app/task/task_parts.h"

namespace shoal::app {

class TaskStatements {
 public:
  explicit TaskStatements(const TaskParts& task);

  /// Announces the service as ready or unready, according to its health. Call this only while the task is meant to be
  /// in rotation.
  void say(std::size_t service);
  void say_all();
  void say_unready(std::size_t service);
  /// Announces all services again if the worker was replaced while the task stayed in rotation. The sidecars need to
  /// know this in order to ramp up traffic to the new worker gradually (task.warm_up).
  void say_if_worker_changed();
  /// Call this when a server that shoal did not start (task.attach) goes down, so that it counts as a new worker when
  /// it returns.
  void on_attached_server_gone() { ++worker_id_base_; }

  [[nodiscard]] bool accepts_at(std::size_t service) const;
  [[nodiscard]] bool is_stopped(std::size_t service) const;
  [[nodiscard]] bool is_well(std::size_t service) const;

 private:
  [[nodiscard]] WarmUp warm_up() const;

  const TaskParts& task_;
  // Worker IDs count up from this base. It is random because a restarted task may reuse its etcd key, and sidecars can
  // then recognize the new worker only by a different ID.
  std::uint64_t worker_id_base_;
  WarmUp announced_warm_up_;
};

}  // namespace shoal::app
