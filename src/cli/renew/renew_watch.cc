#include "cli/renew/renew_watch.h"

namespace shoal::cli {
namespace {

// Each look makes every sidecar read HAProxy's counters, so a much shorter pause would burden a large cluster.
constexpr Duration kRenewLookPause = 500ms;

}  // namespace

void RenewWatch::take(const ClusterSnapshot& snapshot) {
  next_look_at_ = relay_.now() + kRenewLookPause;
  judge_.on_snapshot(relay_.now(), snapshot);
  const TaskTable table(snapshot);
  is_any_warming_up_ = false;
  for (const std::string& task : watched_) {
    for (const ServerAtSidecar& each : table.row(task).servers) {
      is_any_warming_up_ = is_any_warming_up_ || each.server->is_warming_up;
    }
  }
}

void RenewWatch::look(RenewClient& task_client) {
  if (watched_.empty() || relay_.now() < next_look_at_) return;
  Result<ClusterSnapshot> snapshot = Error();
  if (!relay_.socket().empty()) snapshot = relay_.cluster();
  if (!snapshot.ok() && &task_client != &relay_) snapshot = task_client.cluster();
  if (snapshot.ok()) return take(snapshot.value());
  // The member that we asked may itself be the casualty.
  task_client.reconnect();
  next_look_at_ = relay_.now() + kRenewLookPause;
}

void RenewWatch::set_watched(const TaskRenewal& task, bool is_watched) {
  if (is_watched) {
    watched_.insert(task.name);
    judge_.watch(task.name);
    judge_.excuse_crashes(task.name, task.report.crashes.value_or(0));
  } else {
    watched_.erase(task.name);
    judge_.forget(task.name);
  }
}

}  // namespace shoal::cli
