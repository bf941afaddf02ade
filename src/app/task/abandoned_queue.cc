#include "app/task/abandoned_queue.h"

namespace shoal::app {
namespace {

// A reset fails every queued POST, which a worker that starts within this time serves instead. A longer time would save
// more of them, but delay all the other requests as much.
constexpr Duration kNextWorkerAwaited = 1s;
constexpr Duration kAbandonedQueuePoll = 250ms;

}  // namespace

AbandonedQueue::AbandonedQueue(const TaskParts& task) : task_(task), timer_(task.loop, [this] { poll(); }) {}

void AbandonedQueue::on_worker_exit(std::uint32_t generation) {
  const GenerationPorts& serving = task_.services.sockets().serving();
  if (generation != serving.generation || !serving.used[0].is_passed()) return;
  if (task_.config.worker.backlog_wait > Duration{} || task_.supervisor.is_stopping()) return;
  timer_.at(task_.loop.now() + kNextWorkerAwaited);
  has_sidecar_in_etcd_ = false;
  if (!task_.etcd.is_on()) return;
  task_.haproxies.list([this](const admin::Haproxies& list) { has_sidecar_in_etcd_ = !list.listed.empty(); });
}

void AbandonedQueue::poll() {
  if (task_.supervisor.is_stopping() || task_.supervisor.has_ready_worker()) return;
  if (!others_serve()) return timer_.at(task_.loop.now() + kAbandonedQueuePoll);
  if (const std::uint32_t count = task_.workers.reset_queued(); count > 0) {
    task_.log.info("queued connections are reset, so that other tasks get their requests", {{"connections", count}});
  }
}

bool AbandonedQueue::others_serve() const {
  // Through etcd, a sidecar only says that the task is needed. Its silence counts once it has had time to say so.
  const bool uses_etcd = task_.etcd.is_on();
  if (uses_etcd && (task_.etcd.is_needed() || !task_.etcd.is_aside())) return false;
  if (task_.announcements.sidecars_here() == 0) return uses_etcd && has_sidecar_in_etcd_;
  return task_.announcements.others() == announce::Others::kServe;
}

}  // namespace shoal::app
