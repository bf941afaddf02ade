// Deployment is the state machine of `shoal deploy`. Its caller repeatedly takes a snapshot of the cluster,
// asks for the next step, and executes that step. A task is one instance of the user's server, and a sidecar is the
// shoal process beside an HAProxy.
//
// Requests are moved by editing the backend's rule, which is a list of "shares" such as `version=v1 100%`. With v1
// running, a deployment of v2 takes these steps:
//
//   1. Set the shares `version=v1 100% version=v2 0%`.
//   2. Run the user's command, and wait until enough new tasks have been ready for a moment.
//   3. Switch to `version=v2 100%`, at once or gradually, and wait until the new tasks have served for the probation.
//   4. Stop the old tasks.
//
// Progress can be read from the rule and the tasks, so a second run skips the steps that the first run completed.
// The rule's memory tells it whether the new version has still to pass its probation (share/deployment_record.h).
// Setting a share moves it to the end of the rule. If two deployments run at once, the deployment whose share is not
// last gives up.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "cli/deploy/deploy_checks.h"
#include "cli/deploy/deploy_options.h"
#include "cli/deploy/deploy_tasks.h"
#include "cli/deploy/old_tasks.h"
#include "cli/deploy/probation.h"
#include "cli/deploy/sidecar_watch.h"
#include "cli/deploy/start_watch.h"
#include "cli/deploy/streak.h"
#include "cli/deploy/way_back.h"
#include "cli/judge/token_time.h"
#include "cli/outcome.h"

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
  DeployMark mark = DeployMark::kNone;
  bool is_first = false;  // This is true if the shares are those of the backend's first version.
};

struct DeployNews {
  std::string_view event;  // This is "standby", "start", "wait", "switch", "rollback", "failure", "stop" or "note".
  std::string message;
};

struct DeployEnd {
  int exit_code = 0;
  /// This is "done", "refused", "failed", "replaced", "unfinished" or "interrupted".
  std::string_view result;
  std::string message;
  // This is true if the caller may terminate the user's command, because none of the tasks that the command started has
  // to keep running.
  bool ends_command = false;
};

class Deployment {
 public:
  /// The new tasks must stay ready for this long before the switch, because many broken programs open their port and
  /// then crash. A longer time would catch more crashes, but would delay every deployment.
  static constexpr Duration kStandbyTime = 2s;
  /// If the user's command is still running this long after the new tasks became ready, assume that it stays in the
  /// foreground, and proceed. With a much shorter time, requests could switch just before the command reports a
  /// failure.
  static constexpr Duration kForegroundTime = 5s;

  /// `unix_ms` is the current wall-clock time.
  Deployment(const DeployOptions& options, std::int64_t unix_ms) : options_(options), unix_ms_(unix_ms) {}

  void on_snapshot(DeploySnapshot snapshot);
  /// REQUIRES: on_snapshot() has been called since the last step.
  [[nodiscard]] DeployStep next(Instant now);
  /// Call this if the last step failed. The error's code is an exit code.
  void on_step_failed(Error error);
  /// `status` is the exit status as a shell reports it, which is 128 + N for signal N.
  void on_command_ended(int status);
  /// While `why` is not empty, the deployment ends as with --keep-old, and tells the user that reason.
  void keep_old(std::string why) { why_keep_old_ = std::move(why); }
  void set_token_time(TokenTime time) { token_ = time; }

  [[nodiscard]] std::vector<DeployNews> take_news() { return std::exchange(news_, {}); }
  /// REQUIRES: the last step was kEnd.
  [[nodiscard]] const DeployEnd& end() const { return end_; }
  [[nodiscard]] std::uint32_t count() const { return count_; }
  /// Returns true while snapshots must also list the other backends whose rules mention the new version
  /// (DeploySnapshot::backends_with_version).
  [[nodiscard]] bool needs_other_rules() const { return phase_ == Phase::kStarting; }
  /// Returns the versions that receive requests in the latest snapshot, such as "version=v2" (see serving_tags()).
  [[nodiscard]] std::vector<std::string> serving() const;
  /// Returns a warning for a command that ends early, if the new version may have requests that nothing has judged.
  /// Otherwise returns "".
  [[nodiscard]] std::string unjudged_warning() const;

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
    kSwitchingBack,
    kFailing,
    kStoppingNew,
    kEnded,
  };

  // next() calls one of the following methods, depending on the phase.
  DeployStep begin();
  DeployStep start_tasks();
  DeployStep await_tasks();
  std::string follow_before_commands();
  DeployStep after_switch();
  DeployStep after_rollout();
  DeployStep confirm();
  DeployStep after_stop();
  DeployStep after_rollback();
  DeployStep after_switch_back();
  DeployStep stop_new();
  DeployStep unpin();

  /// Returns nullopt if every sidecar responds, and otherwise waits or ends the deployment.
  std::optional<DeployStep> await_sidecars();
  /// Returns true for a limited time while another deployment seems to be judging the version that serves.
  [[nodiscard]] bool awaits_other_probation();
  DeployStep roll_back();
  DeployStep stage();
  DeployStep stage_first_version();
  DeployStep start_command();
  DeployStep switch_over();
  DeployStep switch_back(const std::string& why);
  /// Marks a deployment that has failed as undecided, because the new version may not be at fault.
  void leave_in_doubt(const std::string& why);
  DeployStep stop_old();
  DeployStep move_clients();
  DeployStep keep_untested(const std::string& cause, const std::string& when, bool is_suspect = false);
  DeployStep fail_to_start(const std::string& why);
  DeployStep fail(const std::string& why);
  DeployStep refuse(const std::string& why);
  DeployStep give_way();
  DeployStep leave_unfinished(const std::string& why, int exit_code = kExitFailed);
  DeployStep finish(int exit_code, std::string_view result, std::string message);

  void enter(Phase phase);
  void tell(std::string_view event, std::string message);
  /// Returns true once `condition` has been true for `time` in this phase.
  [[nodiscard]] bool has_held(bool condition, Duration time) { return held_.has_lasted(now_, condition, time); }
  /// Returns why the new version has failed before the switch, or an empty string.
  [[nodiscard]] std::string find_failure();
  /// Returns why the new version has failed since the switch, or an empty string.
  [[nodiscard]] std::string find_casualty() const;
  [[nodiscard]] std::string command_failure() const;
  /// Returns why the command's token may expire before a switch could be undone, or an empty string.
  [[nodiscard]] std::string why_token_is_short() const;
  [[nodiscard]] DeployMark rejection() const { return is_rejecting_ ? DeployMark::kRejected : DeployMark::kNone; }
  /// Returns the reason why the new tasks are not yet ready at every sidecar, or an empty string if they are.
  [[nodiscard]] std::string why_not_ready() const;
  [[nodiscard]] std::uint32_t count_replaced_tasks() const;
  [[nodiscard]] bool is_overtaken() const;
  [[nodiscard]] bool has_amount(std::uint16_t amount) const;
  [[nodiscard]] std::string rollback_command() const { return "`shoal deploy " + options_.backend + " --rollback`"; }
  [[nodiscard]] std::string tag() const { return share::tag_text(options_.tag); }

  const DeployOptions& options_;
  const std::int64_t unix_ms_;

  // These fields describe the latest snapshot.
  Instant now_{};
  DeploySnapshot snapshot_;
  DeployTasks tasks_;
  TokenTime token_;
  share::Rule rule_;

  // These fields describe the cluster at the start of the deployment.
  share::Rule first_rule_;
  std::uint32_t count_ = 0;
  bool was_serving_ = false;   // This is true if the new version was already receiving requests.
  bool was_rejected_ = false;  // This is true if the new version was rolled back, so that its tasks are leftovers.
  bool is_first_ = false;      // This is true if the backend had neither tasks nor a rule.

  Phase phase_ = Phase::kBeginning;
  Instant entered_at_{};
  Instant before_seen_at_{};  // A new task was last seen running worker.before at this time.
  Streak held_;
  Instant told_at_{};
  Duration retry_pause_{};
  Instant waits_for_other_since_ = kNever;
  SidecarWatch sidecars_;
  std::optional<StartWatch> watch_;
  Probation probation_{options_.probation.value_or(Duration{})};
  WayBack way_back_{options_};
  OldTasks old_;
  std::string why_keep_old_;
  // These are the shares that the first step set. The last share names the version being deployed or rolled back.
  share::Rule staged_;
  bool has_verdict_ = false;  // This is true once the new version has passed or failed, or another command took over.
  bool has_moved_clients_ = false;
  bool has_run_command_ = false;
  bool command_runs_ = false;
  int command_status_ = 0;
  // This is true if healthy new tasks should keep running, because they did not cause the deployment's failure.
  bool keeps_healthy_ = false;
  bool is_rejecting_ = false;  // This is true once the deployment has failed and blames the new version.
  Error step_error_;           // The error code is 0 unless the last step failed.
  std::vector<DeployNews> news_;
  DeployEnd end_;
};

}  // namespace shoal::cli
