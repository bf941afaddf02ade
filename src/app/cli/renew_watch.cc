#include "app/cli/renew_watch.h"

namespace shoal::app {
namespace {

// Each look makes every sidecar read HAProxy's counters, so a much shorter pause would burden a large cluster.
constexpr Duration kRenewLookPause = 500ms;

}  // namespace

void RenewWatch::take(const cli::ClusterSnapshot& snapshot) {
  next_look_at_ = relay_.host.now() + kRenewLookPause;
  judge_.on_snapshot(relay_.host.now(), snapshot);
  const cli::TaskTable table(snapshot);
  is_any_warming_up_ = false;
  for (const std::string& task : watched_) {
    for (const cli::ServerAtSidecar& each : table.row(task).servers) {
      is_any_warming_up_ = is_any_warming_up_ || each.server->is_warming_up;
    }
  }
}

void RenewWatch::look(Client& task_client) {
  if (watched_.empty() || relay_.host.now() < next_look_at_) return;
  Result<cli::ClusterSnapshot> snapshot = Error();
  if (!relay_.socket().empty()) snapshot = relay_.cluster();
  if (!snapshot.ok() && &task_client != &relay_) snapshot = task_client.cluster();
  if (snapshot.ok()) return take(snapshot.value());
  // The member that we asked may itself be the casualty.
  task_client.reconnect();
  next_look_at_ = relay_.host.now() + kRenewLookPause;
}

void RenewWatch::set_watched(const cli::TaskRenewal& task, bool is_watched) {
  if (is_watched) {
    watched_.insert(task.name);
    judge_.watch(task.name);
    judge_.excuse_crashes(task.name, task.report.crashes.value_or(0));
  } else {
    watched_.erase(task.name);
    judge_.forget(task.name);
  }
}

}  // namespace shoal::app
