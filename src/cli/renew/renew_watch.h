// RenewWatch lets `shoal renew` look back. Until the command ends, it shows the cluster's state to the two watches
// that judge the life and the traffic of every task whose worker (the user's server) the command has replaced.
#pragma once

#include <optional>
#include <string>

#include "cli/judge/life_watch.h"
#include "cli/judge/request_watch.h"
#include "cli/renew/renew_run.h"
#include "cli/renew/renew_text.h"

namespace shoal::cli {

class RenewWatch {
 public:
  /// `relay` is the command's own client. It may have no socket.
  explicit RenewWatch(RenewClient& relay) : relay_(relay) {}

  /// Judges a snapshot that the caller has fetched.
  void take(const ClusterSnapshot& snapshot);
  /// Fetches a snapshot and judges it, unless the last one is recent or no task is watched. It asks through
  /// `task_client` if the relay does not respond.
  void look(RenewClient& task_client);
  /// Sets whether the task runs its new worker, and is therefore judged.
  void set_watched(const TaskRenewal& task, bool is_watched);

  [[nodiscard]] const std::optional<Casualty>& casualty() const {
    return lives_.casualty() ? lives_.casualty() : requests_.casualty();
  }
  [[nodiscard]] bool has_failed_requests() const { return !lives_.casualty() && requests_.casualty(); }
  /// Watches the tasks that have the old version for a few seconds. Returns true if they fail their requests too.
  [[nodiscard]] bool finds_outage(RenewClient& task_client);
  /// Returns true if the last snapshot shows a watched task that HAProxy gives less than its full weight, because of
  /// task.warm_up.
  [[nodiscard]] bool is_any_warming_up() const { return is_any_warming_up_; }

 private:
  RenewClient& relay_;
  LifeWatch lives_;
  RequestWatch requests_;
  LifeWatch::Changed watched_;
  Instant next_look_at_{};
  bool is_any_warming_up_ = false;
};

}  // namespace shoal::cli
