// Rollout is the state machine of `shoal rollout`. It raises the share of requests that goes to the new version (the
// "new side") in steps, watches each step for a minimum time (the "hold"), and rolls back if the new side does worse
// than the old side.
//
// The caller loops until the phase is kEnded. If must_set_rule() is true, it sets the new side's share to amount().
// Otherwise it polls the sidecars (the shoal processes beside the HAProxies) about once a second. Either way, it passes
// their response to on_snapshot().
//
// Once the new side has over 75%, the old side gets too few requests to be a control group, so a bad version cannot be
// told from a general outage. If failures appear there, the rollout starts a "trial": it returns to 75% until the new
// side has either proved worse or recovered. It does the same if both sides fail at 100% (see switch_watch.h).
//
// A general outage may also hit the new side first (see outage_watch.h). So a fault is first recorded as an Accusation,
// and causes a rollback only if the old side does not fail too during a wait of 0 to 20 s, depending on the fault.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "share/judge.h"
#include "share/outage_watch.h"
#include "share/rollout_plan.h"
#include "share/rollout_snapshot.h"
#include "share/switch_watch.h"

namespace shoal::share {

class Rollout {
 public:
  static constexpr std::uint16_t kTrialAmount = kWhole / 4 * 3;

  enum class Phase : std::uint8_t { kApplying, kHolding, kRollingBack, kEnded };
  /// Reason says why the current step has not passed yet or, once the rollout is over, why it ended.
  enum class Reason : std::uint8_t {
    kHold,
    kAwaitsCheck,
    kAccused,
    // If one of these reasons persists until the step's timeout, the rollout ends. It leaves the share as it is, unless
    // a final test finds the new side worse.
    kNotApplied,
    kNotHealthy,  // Some sidecar sees most of the new tasks as unhealthy.
    kFewRequests,
    kCommonOutage,
    kInDoubt,  // There is inconclusive evidence of symptom(), or of hanging requests if symptom() is empty.
    kTrial,
    // These reasons cause a rollback.
    kWorse,  // symptom() says in which way the new side is worse.
    kNoHealthyTask,
    kCrashes,
    kEjected,
    kHangs,
    kCheckFailed,
    kRefusals,  // The new version's route options turn most clients away.
    kSwitch,    // Both sides failed from the step to 100% until the return to 75%.
    // These reasons end the rollout at once.
    kReplaced,
    kDone,
  };

  Rollout(RolloutPlan plan, Instant now);

  [[nodiscard]] bool must_set_rule() const { return must_set_rule_; }
  /// Returns the share that the new side should get, in hundredths of a percent. It is 0 for a rollback.
  [[nodiscard]] std::uint16_t amount() const;
  /// Call this when the command is interrupted. If an Accusation is pending, the rollback starts at once.
  void on_interrupted();
  /// Call this after on_snapshot() if the new version's route options turn most clients away. The rollback starts at
  /// once, because those options hit the clients of the old side too.
  void on_refusals();
  /// Processes the sidecars' reports. If must_set_rule() is true, `snapshot` must be their response to setting the
  /// share.
  void on_snapshot(Instant now, const RolloutSnapshot& snapshot);
  /// Returns true if the caller should run the user's --check command now. The result, passed to on_check(), takes
  /// effect at the next on_snapshot().
  [[nodiscard]] bool take_due_check(Instant now);
  void on_check(Instant now, bool has_passed);

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] Reason reason() const { return reason_; }
  [[nodiscard]] std::optional<Symptom> symptom() const { return symptom_; }
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  [[nodiscard]] bool is_in_trial() const { return trial_.since != kNever; }
  [[nodiscard]] bool do_both_sides_fail() const { return outage_.do_both_fail() || judge_.is_common_outage(); }
  [[nodiscard]] bool suspects_switch() const { return switch_.suspects(); }
  [[nodiscard]] bool has_control() const { return has_control_; }
  [[nodiscard]] const RolloutPlan& plan() const { return plan_; }
  [[nodiscard]] std::size_t step() const { return step_; }
  /// Returns the counts of the current step.
  [[nodiscard]] const SideCounts& counts() const { return counts_; }
  /// Returns the counts of the previous step.
  [[nodiscard]] const SideCounts& passed_counts() const { return passed_counts_; }
  /// Returns how often new tasks have crashed in the current step.
  [[nodiscard]] std::uint64_t crashes() const;
  [[nodiscard]] const Judge& judge() const { return judge_; }

 private:
  struct Counter {
    std::string sidecar;
    std::uint64_t id = 0;
    SideCounts last;
    SideCounts in_step;  // This total for the step carries on when the sidecar's counters restart with a new `id`.
  };
  struct Trial {
    Instant since = kNever;
    SideCounts counts;
    bool saw_outage = false;
    Instant ended_at = kNever;
    std::uint32_t relapses = 0;  // Counts consecutive trials after which the failures returned within seconds.
  };
  struct Check {
    Instant due_at = kNever;
    Instant running_since = kNever;
    bool has_failed = false;
    bool is_final = false;    // True if the last completed run began after the hold had ended.
    bool is_excused = false;  // True if the last run overlapped an outage, so its result is ignored.
  };
  struct Accusation {
    Reason fault;
    std::optional<Symptom> symptom;
    Instant since;
    Instant worse_since = kNever;  // The new side's requests were first judged to be worse at this time.
  };

  void begin_step(Instant now, std::size_t step);
  void begin_stretch(Instant now);
  void roll_back(Reason fault);
  Counter& counter_of(const SidecarSnapshot& sidecar);
  void take_sample(Instant now, const RolloutSnapshot& snapshot);
  void sit_out_outage(Instant now, const RolloutSnapshot& snapshot);
  /// Returns true if an Accusation is pending, or has just caused the rollback.
  bool follow_accusation(Instant now, const RolloutSnapshot& snapshot);
  [[nodiscard]] Duration wait_for_old_side(Reason fault, const RolloutSnapshot& snapshot) const;
  [[nodiscard]] bool can_try_old_side(Instant now, const RolloutSnapshot& snapshot) const;
  void begin_trial(Instant now, std::uint32_t relapses);
  // These return kHold if there is no reason to roll back.
  Reason find_fault_of_tasks(Instant now, const RolloutSnapshot& snapshot);
  Reason find_fault(Instant now, const RolloutSnapshot& snapshot);
  /// Starts a trial and returns true if the new side shows failures while there is no control group.
  bool begin_trial_if_needed(Instant now, const RolloutSnapshot& snapshot);
  Reason check_trial(Instant now);
  /// Returns why the step cannot pass yet, or kDone if it has passed.
  Reason check_step(Instant now, const RolloutSnapshot& snapshot);
  Reason check_requests(Instant now);
  void end_at_deadline(Instant now);

  RolloutPlan plan_;
  Judge judge_;
  Phase phase_ = Phase::kApplying;
  Reason reason_ = Reason::kNotApplied;
  std::optional<Symptom> symptom_;
  bool must_set_rule_ = true;
  bool has_failed_ = false;
  bool has_control_ = true;
  std::size_t step_ = 0;
  Instant deadline_{};  // The current step, or the rollback, times out at this instant.
  Instant hold_until_{};
  Instant stretch_since_{};
  Instant snapshot_at_{};
  Instant unhealthy_since_ = kNever;
  std::vector<Counter> counters_;
  SideCounts counts_;
  SideCounts passed_counts_;
  std::uint64_t in_flight_ = 0;  // Counts the new side's requests in flight.
  Trial trial_;
  Check check_;
  OutageWatch outage_;
  SwitchWatch switch_;
  std::optional<Accusation> accusation_;
  bool has_served_well_ = false;  // True if the new side has had a sample with requests and without failures.
};

}  // namespace shoal::share
