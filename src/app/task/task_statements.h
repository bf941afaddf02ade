// TaskStatements announces each of the task's services as ready or unready, both by gossip and in etcd.
#pragma once

#include <cstddef>
#include <cstdint>

#include "app/task/task_parts.h"

namespace shoal::app {

class TaskStatements {
 public:
  explicit TaskStatements(const TaskParts& task);

  /// Announces the service as ready or unready, according to its health. REQUIRES: the task is to be in rotation.
  void say(std::size_t service);
  void say_all();
  void say_unready(std::size_t service);
  /// A worker can be replaced while its task stays in rotation, and the sidecars must learn that it is cold.
  void say_if_worker_changed();
  /// An attached server restarts without a new generation.
  void on_attached_server_gone() { ++worker_id_base_; }

  [[nodiscard]] bool accepts_at(std::size_t service) const;
  [[nodiscard]] bool is_stopped(std::size_t service) const;
  [[nodiscard]] bool is_well(std::size_t service) const;

 private:
  [[nodiscard]] WarmUp warm_up() const;

  const TaskParts& task_;
  // The base is random because a restarted task may have the same key in etcd, and so the same server.
  std::uint64_t worker_id_base_;
  WarmUp announced_warm_up_;
};

}  // namespace shoal::app
