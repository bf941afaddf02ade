// The decisions of `shoal deploy`. Its driver looks at the cluster, asks for the next step, and carries that out.
//
// With v1 running, a deployment of v2 takes these steps:
//
//   share    version=v1 100% version=v2 0%
//   start    the user's command, and then waits until enough new tasks have stood by for a moment
//   share    version=v2 100%, or a rollout; and then waits until the new tasks have served for a moment
//   stop     the old tasks
//
// All state is in the rule and the tasks, so a second run skips what the first has done. Each change moves its share to
// the end of the rule. Of two deployments at once, the one whose share is not the last gives up.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "cli/deploy_options.h"
#include "cli/deploy_tasks.h"
#include "cli/outcome.h"
#include "cli/start_watch.h"

namespace shoal::cli {

struct DeployStep {
  enum class Kind : std::uint8_t {
    kWait,
    kSetShares,
    kClearShare,
    kStartCommand,
    kRollOut,
    kStopTasks,
    kEnd,
  };
  Kind kind = Kind::kWait;
  share::Rule shares{};
  std::vector<std::string> tasks{};
};

struct DeployNews {
  std::string_view event;  // This is standby, start, wait, switch, rollback, failure, stop or note.
  std::string message;
};

struct DeployEnd {
  int exit_code = 0;
  /// This is done, refused, failed, replaced, unfinished or interrupted.
  std::string_view result;
  std::string message;
  bool ends_command = false;  // If the user's command still runs, nothing of value depends on it.
};

class Deployment {
 public:
  /// The new tasks stand by for this long before the switch, because many broken programs listen before they crash.
  static constexpr Duration kStandbyTime = 2s;
  /// A command that runs on for this long beside the ready tasks is taken to stay in the foreground.
  static constexpr Duration kForegroundTime = 5s;
  /// The new tasks serve for this long before the old ones are stopped.
  static constexpr Duration kServingTime = 3s;
  static constexpr Duration kServingTimeout = 20s;

  /// `unix_ms` is the wall clock's time.
  Deployment(const DeployOptions& options, std::int64_t unix_ms) : options_(options), unix_ms_(unix_ms) {}

  void on_look(DeployLook look);
  /// REQUIRES: there has been a look since the last step.
  [[nodiscard]] DeployStep next(Instant now);
  /// Takes the outcome of the last step, if that has failed.
  void on_step_failed(const Outcome& outcome);
  /// `status` is a shell's.
  void on_command_ended(int status);

  [[nodiscard]] std::vector<DeployNews> take_news() { return std::exchange(news_, {}); }
  /// REQUIRES: the last step was kEnd.
  [[nodiscard]] const DeployEnd& end() const { return end_; }
  [[nodiscard]] std::uint32_t count() const { return count_; }
  /// Returns true while DeployLook::backends_with_version matters.
  [[nodiscard]] bool needs_other_rules() const { return phase_ == Phase::kStarting; }
  /// Returns the versions that got requests at the last look, in the form of `serving_tags`.
  [[nodiscard]] std::vector<std::string> serving() const;

 private:
  enum class Phase : std::uint8_t {
    kBeginning,
    kStaging,
    kStarting,
    kSwitching,
    kRollingOut,
    kConfirming,
    kStoppingOld,
    kRollingBack,
    kFailing,
    kStoppingNew,
    kEnded,
  };

  // Each of these handles a look in one phase.
  DeployStep begin();
  DeployStep start_tasks();
  DeployStep await_tasks();
  DeployStep after_switch();
  DeployStep after_rollout();
  DeployStep confirm();
  DeployStep after_stop();
  DeployStep after_rollback();
  DeployStep stop_new();
  DeployStep unpin();

  DeployStep roll_back();
  DeployStep stage();
  DeployStep start_command();
  DeployStep switch_over();
  DeployStep switch_back(const std::string& why);
  DeployStep stop_old();
  DeployStep fail(const std::string& why);
  DeployStep refuse(const std::string& why);
  DeployStep give_way();
  DeployStep leave_unfinished(const std::string& why, int exit_code = kExitFailed);
  DeployStep finish(int exit_code, std::string_view result, std::string message);

  void enter(Phase phase);
  void tell(std::string_view event, std::string message);
  /// Returns true once `condition` has been true at every call for `time`.
  [[nodiscard]] bool has_held(bool condition, Duration time);
  [[nodiscard]] std::string find_failure();
  /// Returns what keeps the new tasks from being ready at every sidecar, or nothing.
  [[nodiscard]] std::string why_not_ready() const;
  [[nodiscard]] std::uint32_t count_replaced_tasks() const;
  [[nodiscard]] bool is_overtaken() const;
  [[nodiscard]] bool has_amount(std::uint16_t amount) const;
  [[nodiscard]] std::string tag() const { return share::tag_text(options_.tag); }

  const DeployOptions& options_;
  const std::int64_t unix_ms_;

  // These describe the present look.
  Instant now_{};
  DeployLook look_;
  DeployTasks tasks_;
  share::Rule rule_;

  // These describe what the deployment found at its start.
  share::Rule first_rule_;
  std::set<std::string> old_versions_;
  std::uint32_t count_ = 0;
  bool was_serving_ = false;  // The new version had requests already.

  Phase phase_ = Phase::kBeginning;
  Instant entered_at_{};
  Instant holds_since_ = kNever;
  Instant told_at_{};
  std::optional<StartWatch> watch_;
  share::Rule staged_;    // The deployment has set these shares first. The last is its own, or the one it rolls back.
  share::Rule way_back_;  // This change undoes the switch, if this run has made it.
  std::uint64_t version_before_switch_ = 0;
  bool old_tasks_failed_ = false;     // They failed most of their requests before the switch.
  std::vector<std::string> stopped_;  // These old tasks were told to stop.
  bool has_run_command_ = false;
  bool command_runs_ = false;
  int command_status_ = 0;
  bool keeps_healthy_ = false;  // The deployment has failed through no fault of the healthy new tasks.
  Error step_error_;            // Its code is 0 unless the last step has failed.
  std::vector<DeployNews> news_;
  DeployEnd end_;
};

}  // namespace shoal::cli
