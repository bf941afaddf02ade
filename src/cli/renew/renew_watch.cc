#include "cli/renew/renew_watch.h"

namespace shoal::cli {
namespace {

// Each look makes every sidecar read HAProxy's counters, so a much shorter pause would burden a large cluster.
constexpr Duration kRenewLookPause = 500ms;

}  // namespace

void RenewWatch::take(const ClusterSnapshot& snapshot) {
  next_look_at_ = relay_.now() + kRenewLookPause;
  if (!casualty()) lives_.on_snapshot(relay_.now(), snapshot, watched_);
  requests_.on_snapshot(relay_.now(), snapshot, [this](const std::string& task, const admin::Server&) {
    return watched_.contains(task) ? RequestWatch::Side::kNew : RequestWatch::Side::kOld;
  });
  // The next poll undoes the renewal in progress.
  if (requests_.casualty()) requests_.on_return(relay_.now());
  const TaskTable table(snapshot);
  is_any_warming_up_ = false;
  for (const auto& [task, crashes] : watched_) {
    for (const ServerAtSidecar& each : table.row(task).servers) {
      is_any_warming_up_ = is_any_warming_up_ || each.server->is_warming_up;
    }
  }
}

void RenewWatch::look(RenewClient& task_client) {
  if ((watched_.empty() && !casualty()) || relay_.now() < next_look_at_) return;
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
    watched_[task.name] = task.report.crashes.value_or(0);
  } else {
    watched_.erase(task.name);
  }
}

bool RenewWatch::finds_outage(RenewClient& task_client) {
  if (!has_failed_requests()) return false;
  for (; requests_.fate_of_old(relay_.now()) == RequestWatch::Fate::kUnknown; relay_.pause(kRenewLookPause))
    look(task_client);
  return requests_.fate_of_old(relay_.now()) == RequestWatch::Fate::kFailsToo;
}

}  // namespace shoal::cli
