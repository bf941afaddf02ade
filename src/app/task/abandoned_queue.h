// AbandonedQueue sends the requests that a dead worker has left in its passed socket's queue to other tasks.
//
// The socket outlives the worker, so these requests would wait for the next worker, however long that takes. If shoal
// resets their connections, HAProxy repeats the idempotent ones at another server, and answers the others with 502. So
// the queue is kept where waiting is better: if the next worker is ready quickly, or if no other server is known.
#pragma once

#include <cstdint>

#include "app/task/task_parts.h"

namespace shoal::app {

class AbandonedQueue {
 public:
  explicit AbandonedQueue(const TaskParts& task);

  void on_worker_exit(std::uint32_t generation);

 private:
  void poll();
  [[nodiscard]] bool others_serve() const;

  const TaskParts& task_;
  reactor::Timer timer_;
  bool has_sidecar_in_etcd_ = false;
};

}  // namespace shoal::app
