// RenewWatch lets `shoal renew` look back. Until the command ends, it shows the cluster's state to a ChangeJudge,
// which watches the life and the traffic of every task whose worker (the user's server) the command has replaced.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "cli/judge/change_judge.h"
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

  [[nodiscard]] const std::optional<Casualty>& casualty() const { return judge_.casualty(); }
  /// Returns true if the last snapshot shows a watched task that HAProxy gives less than its full weight, because of
  /// task.warm_up.
  [[nodiscard]] bool is_any_warming_up() const { return is_any_warming_up_; }

 private:
  RenewClient& relay_;
  ChangeJudge judge_;
  std::set<std::string> watched_;
  Instant next_look_at_{};
  bool is_any_warming_up_ = false;
};

}  // namespace shoal::cli
