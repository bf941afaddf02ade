// StartWatch decides whether the new `shoal task` processes of a deployment have failed to start, so that `shoal
// deploy` need not wait for its timeout.
//
// Usually the first failure of a new task fails the deployment. But if the same version already runs, or failed shortly
// before, the failing task may be left over from an earlier attempt. In that case the deployment fails only if too few
// new tasks survive.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "cli/deploy/deploy_options.h"
#include "cli/deploy/deploy_tasks.h"

namespace shoal::cli {

class StartWatch {
 public:
  /// We allow this much time for a started task to join the cluster. In a simulated cluster of 1,000 members, every
  /// member knew of a join within 2 s.
  static constexpr Duration kJoinTime = 2s;
  /// We suspect a mistake by the user if the new tasks do not join, are refused by the sidecars, or have the wrong tag
  /// or backend. The deployment fails once the suspicion has lasted this long. A much shorter time would fail
  /// deployments whose tasks are merely slow to start.
  static constexpr Duration kMistakeTime = 10s;

  /// `count` is the number of new tasks that are needed. `before` lists the tasks at the start of the watch, and
  /// `unix_ms` is the wall-clock time of that start.
  StartWatch(const DeployOptions& options, std::uint32_t count, const DeployTasks& before, std::int64_t unix_ms);

  /// Returns why the new version has failed, or "" if it has not.
  [[nodiscard]] std::string check(Instant now, const DeploySnapshot& snapshot, const DeployTasks& tasks,
                                  bool command_runs);
  /// Describes the suspected mistake in how the user started the new tasks, or returns "" if there is none.
  [[nodiscard]] const std::string& mistake() const { return mistake_; }
  /// Returns true if the task was not running at the start of the watch.
  [[nodiscard]] bool is_newcomer(const DeployTask& task) const;

 private:
  [[nodiscard]] bool is_overdue(const DeploySnapshot& snapshot, const DeployTasks& tasks) const;
  [[nodiscard]] bool has_failed_anew(const DeployTask& task) const;
  void note_failures(const DeployTasks& tasks);
  void note_failure(const std::string& name, const std::string& what);
  [[nodiscard]] bool is_outlived(Instant now, const DeployTasks& tasks, bool command_runs);
  [[nodiscard]] std::string find_mistake(const DeploySnapshot& snapshot, const DeployTasks& tasks) const;

  const DeployOptions& options_;
  const std::uint32_t count_;
  const std::int64_t began_ms_;
  const DeployTasks before_;
  DeployTasks last_;
  bool expects_leftovers_ = false;
  std::string failure_;  // This describes the latest failure.
  Instant judge_at_ = kNever;
  // If tasks of an earlier attempt may be present, we wait until `judge_at_` before we act on a failure. This list
  // names the new tasks that were ready or starting at `judge_at_`, and have not failed since.
  std::optional<std::vector<std::string>> survivors_;
  std::string mistake_;
  Instant mistake_since_ = kNever;
};

}  // namespace shoal::cli
