// RenewWatch lets `shoal renew` look back. Until the command ends, it shows the cluster's state to a cli::ChangeJudge,
// which watches the life and the traffic of every task whose worker (the user's server) the command has replaced.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "app/cli/client/client.h"
#include "cli/judge/change_judge.h"
#include "cli/renew/renew_text.h"

namespace shoal::app {

class RenewWatch {
 public:
  /// `relay` is the command's own client. It may have no socket.
  explicit RenewWatch(Client& relay) : relay_(relay) {}

  /// Judges a snapshot that the caller has fetched.
  void take(const cli::ClusterSnapshot& snapshot);
  /// Fetches a snapshot and judges it, unless the last one is recent or no task is watched. It asks through
  /// `task_client` if the relay does not respond.
  void look(Client& task_client);
  /// Sets whether the task runs its new worker, and is therefore judged.
  void set_watched(const cli::TaskRenewal& task, bool is_watched);

  [[nodiscard]] const std::optional<cli::Casualty>& casualty() const { return judge_.casualty(); }
  /// Returns true if the last snapshot shows a watched task that HAProxy gives less than its full weight, because of
  /// task.warm_up.
  [[nodiscard]] bool is_any_warming_up() const { return is_any_warming_up_; }

 private:
  Client& relay_;
  cli::ChangeJudge judge_;
  std::set<std::string> watched_;
  Instant next_look_at_{};
  bool is_any_warming_up_ = false;
};

}  // namespace shoal::app
