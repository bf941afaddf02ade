// The steps of `shoal rollout`. Its driver gives the new side amount() whenever must_set_rule(), else looks about once
// a second, and hands each answer to on_look() until the phase is kEnded.
//
// Above 75% the old side is no control: trouble may be an outage that would hit it too. So the rollout then goes back
// to 75% for a trial, until the new side is clearly worse, or well again.
//
// The new side may also be just the first to feel an outage (outage_watch.h). So a fault is an accusation at first, and
// leads to the rollback only if the old side does not fail as well within some seconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "share/judge.h"
#include "share/outage_watch.h"
#include "share/rollout_look.h"
#include "share/rollout_plan.h"

namespace shoal::share {

class Rollout {
 public:
  static constexpr std::uint16_t kTrialAmount = kWhole / 4 * 3;

  enum class Phase : std::uint8_t { kApplying, kHolding, kRollingBack, kEnded };
  /// Why the step is not over; at the end, why the rollout is.
  enum class Reason : std::uint8_t {
    kHold,
    kAwaitsCheck,
    kAccused,
    // These end it at the step's timeout. The share stays.
    kNotApplied,
    kNotHealthy,  // At some sidecar most of the new tasks are not.
    kFewRequests,
    kCommonOutage,
    kInDoubt,  // Of symptom(), or without one: of a stall.
    kTrial,
    // These roll back.
    kWorse,  // In symptom().
    kNoHealthyTask,
    kCrashes,
    kEjected,
    kHangs,
    kCheckFailed,
    // These end it at once.
    kReplaced,
    kDone,
  };

  Rollout(RolloutPlan plan, Instant now);

  [[nodiscard]] bool must_set_rule() const { return must_set_rule_; }
  /// 0 for the rollback.
  [[nodiscard]] std::uint16_t amount() const;
  /// The command is about to stop. A fault that still waits for the old side to fail too rolls back at once.
  void on_interrupted();
  /// If must_set_rule(), the answer to setting it.
  void on_look(Instant now, const RolloutLook& look);
  /// True if the plan's check is to be run now. Its result counts at the next look.
  [[nodiscard]] bool take_due_check(Instant now);
  void on_check(Instant now, bool has_passed);

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] Reason reason() const { return reason_; }
  [[nodiscard]] std::optional<Symptom> symptom() const { return symptom_; }
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  [[nodiscard]] bool is_in_trial() const { return trial_.since != kNever; }
  [[nodiscard]] bool do_both_sides_fail() const { return outage_.do_both_fail() || judge_.is_common_outage(); }
  [[nodiscard]] bool has_control() const { return has_control_; }
  [[nodiscard]] const RolloutPlan& plan() const { return plan_; }
  [[nodiscard]] std::size_t step() const { return step_; }
  /// Of this step.
  [[nodiscard]] const SideCounts& counts() const { return counts_; }
  /// Of the step before.
  [[nodiscard]] const SideCounts& passed_counts() const { return passed_counts_; }
  /// Of new tasks in this step.
  [[nodiscard]] std::uint64_t crashes() const;
  [[nodiscard]] const Judge& judge() const { return judge_; }

 private:
  struct Counter {
    std::string sidecar;
    std::uint64_t id = 0;
    SideCounts last;
    SideCounts in_step;  // Under any id.
  };
  struct Trial {
    Instant since = kNever;
    SideCounts counts;
    bool saw_outage = false;
    Instant ended_at = kNever;
    std::uint32_t relapses = 0;  // Trials in a row after which the trouble was back at once.
  };
  struct Check {
    Instant due_at = kNever;
    Instant running_since = kNever;
    bool has_failed = false;
    bool is_final = false;    // One that began after the hold has passed.
    bool is_excused = false;  // An outage has overlapped the last run.
  };
  struct Accusation {
    Reason fault;
    std::optional<Symptom> symptom;
    Instant since;
  };

  void begin_step(Instant now, std::size_t step);
  void begin_stretch(Instant now);
  void roll_back(Reason fault);
  Counter& counter_of(const SidecarLook& sidecar);
  void take_sample(Instant now, const RolloutLook& look);
  void sit_out_outage(Instant now, const RolloutLook& look);
  /// Returns true if a fault of the new side awaits its verdict, or has just led to the rollback.
  bool follow_accusation(Instant now, const RolloutLook& look);
  [[nodiscard]] Duration wait_for_old_side(Reason fault, const RolloutLook& look) const;
  [[nodiscard]] bool can_try_old_side(Instant now, const RolloutLook& look) const;
  void begin_trial(Instant now, std::uint32_t relapses);
  // These return kHold if there is no reason to roll back.
  Reason find_fault_of_tasks(Instant now, const RolloutLook& look);
  Reason find_fault(Instant now, const RolloutLook& look);
  /// True if there is trouble, and no control to judge it by.
  bool begin_trial_if_needed(Instant now, const RolloutLook& look);
  Reason check_trial(Instant now);
  /// kDone if nothing holds the step.
  Reason check_step(Instant now, const RolloutLook& look);
  Reason check_requests(Instant now);
  void end_at_deadline();

  RolloutPlan plan_;
  Judge judge_;
  Phase phase_ = Phase::kApplying;
  Reason reason_ = Reason::kNotApplied;
  std::optional<Symptom> symptom_;
  bool must_set_rule_ = true;
  bool has_failed_ = false;
  bool has_control_ = true;
  std::size_t step_ = 0;
  Instant deadline_{};  // Of the step, or of the rollback.
  Instant hold_until_{};
  Instant stretch_since_{};
  Instant looked_at_{};
  Instant unhealthy_since_ = kNever;
  std::vector<Counter> counters_;
  SideCounts counts_;
  SideCounts passed_counts_;
  std::uint64_t in_flight_ = 0;  // Of the new side.
  Trial trial_;
  Check check_;
  OutageWatch outage_;
  std::optional<Accusation> accusation_;
  bool has_served_well_ = false;  // The new side has had a sample with requests and without failures.
};

}  // namespace shoal::share
