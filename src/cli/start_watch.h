// Decides whether the new tasks of a deployment have failed, so that `shoal deploy` need not wait for its timeout.
//
// Usually the first failure of a new task decides. But if the same version has failed shortly before, a service manager
// may still be restarting that attempt's tasks. A failure then decides only if too few other new tasks outlive it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "cli/deploy_options.h"
#include "cli/deploy_tasks.h"

namespace shoal::cli {

class StartWatch {
 public:
  /// A task that has been started is a member within this time.
  static constexpr Duration kJoinTime = 2s;
  /// Tasks that are refused or overdue, or have the wrong tag or backend, fail the deployment after this time.
  static constexpr Duration kMistakeTime = 10s;

  /// `before` has the tasks at the start of the watch, which is `unix_ms` by the wall clock.
  StartWatch(const DeployOptions& options, std::uint32_t count, const DeployTasks& before, std::int64_t unix_ms);

  /// Returns why the new version has failed, or nothing.
  [[nodiscard]] std::string check(Instant now, const DeployLook& look, const DeployTasks& tasks, bool command_runs);
  /// Says what the command seems to have done wrong, or returns nothing.
  [[nodiscard]] const std::string& mistake() const { return mistake_; }
  /// Returns true if the task was not running at the start of the watch.
  [[nodiscard]] bool is_newcomer(const DeployTask& task) const;
  /// Makes `check` report only the failures that come after this look.
  void forget_failures(const DeployTasks& tasks);

 private:
  [[nodiscard]] bool is_overdue(const DeployLook& look, const DeployTasks& tasks) const;
  [[nodiscard]] bool has_failed_anew(const DeployTask& task) const;
  void note_failures(const DeployTasks& tasks);
  void note_failure(const std::string& name, const std::string& what);
  [[nodiscard]] bool is_outlived(Instant now, const DeployTasks& tasks, bool command_runs);
  [[nodiscard]] std::string find_mistake(const DeployLook& look, const DeployTasks& tasks) const;

  const DeployOptions& options_;
  const std::uint32_t count_;
  const std::int64_t began_ms_;
  const DeployTasks before_;
  DeployTasks last_;
  bool expects_leftovers_ = false;
  std::string failure_;  // This describes the latest failure.
  Instant judge_at_ = kNever;
  std::optional<std::vector<std::string>> survivors_;  // These were viable at `judge_at_`, and have not failed since.
  std::string mistake_;
  Instant mistake_since_ = kNever;
};

}  // namespace shoal::cli
