// TaskStatements runs in `shoal task`, the parent process of the user's server (the worker). It announces each of the
// task's services as ready or unready to the sidecar beside each HAProxy, both by gossip and in etcd.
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
  /// Announces all services again if task.warm_up is set and the worker was replaced while the task stayed in rotation.
  /// The sidecars then ramp up traffic to the new worker gradually.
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
  // Announcements carry a worker ID, and sidecars restart the gradual ramp-up of traffic when it changes. The IDs count
  // up from this base, which is random so that a restarted task that reuses its etcd key also gets a different ID.
  std::uint64_t worker_id_base_;
  WarmUp announced_warm_up_;
};

}  // namespace shoal::app
