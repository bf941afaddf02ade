// The steps of `shoal rollout`. Its driver sets rule() whenever must_set_rule(), else looks about once a second, and
// hands each answer to on_look() until the phase is kEnded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "share/judge.h"

namespace shoal::share {

struct RolloutStep {
  std::uint16_t amount = 0;
  std::string rule;
};

struct RolloutPlan {
  std::vector<RolloutStep> steps;  // Not empty.
  std::string rollback_rule;
  Duration hold = 2min;
  Duration timeout = 10min;          // How much longer than `hold` a step may last.
  std::uint64_t min_requests = 200;  // Of the new side, in each step.
  Counts earlier;                    // The old side's, just before.
};

/// What a sidecar that has the rollout's rule reports.
struct SidecarLook {
  std::string name;
  std::uint64_t counting_id = 0;
  SideCounts counts;  // Since that id has changed.
  std::uint32_t new_ejections = 0;
  std::uint32_t new_tasks = 0;
  std::uint32_t old_tasks = 0;
  std::uint32_t new_healthy = 0;
  std::uint32_t new_unanswered = 0;
  std::uint32_t old_unanswered = 0;
  std::uint32_t old_possible = 0;  // The old side's share by the weights.
};

struct RolloutLook {
  bool is_replaced = false;  // Somebody else has set a rule since.
  bool is_applied = false;   // By all sidecars.
  std::vector<SidecarLook> sidecars;
};

class Rollout {
 public:
  enum class Phase : std::uint8_t { kApplying, kHolding, kRollingBack, kEnded };
  /// Why the step is not over; at the end, why the rollout is.
  enum class Reason : std::uint8_t {
    kHold,
    // These end it at the step's timeout. The share stays.
    kNotApplied,
    kNotHealthy,  // Some sidecar has no healthy task on the new side.
    kFewRequests,
    kInDoubt,
    // These roll back.
    kErrors,
    kNoHealthyTask,
    kEjected,
    kHangs,
    // These end it at once.
    kReplaced,
    kDone,
  };

  Rollout(RolloutPlan plan, Instant now);

  [[nodiscard]] bool must_set_rule() const { return must_set_rule_; }
  [[nodiscard]] const std::string& rule() const;
  /// If must_set_rule(), the answer to setting it.
  void on_look(Instant now, const RolloutLook& look);

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] Reason reason() const { return reason_; }
  /// rule() is the rollback's.
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  [[nodiscard]] const RolloutPlan& plan() const { return plan_; }
  [[nodiscard]] std::size_t step() const { return step_; }
  /// Of this step.
  [[nodiscard]] const SideCounts& counts() const { return counts_; }
  /// Of the step before.
  [[nodiscard]] const SideCounts& passed_counts() const { return passed_counts_; }
  [[nodiscard]] const Counts& baseline() const { return judge_.baseline(); }

 private:
  struct Counter {
    std::string sidecar;
    std::uint64_t id = 0;
    SideCounts counts;
    std::uint32_t ejections = 0;
    std::uint32_t ejections_seen = 0;  // In this step, under any id.
  };

  void begin_step(Instant now, std::size_t step);
  void roll_back(Reason fault);
  /// What has ended since the last look.
  SideCounts take_sample(const RolloutLook& look);
  /// kHold if there is no reason to roll back.
  Reason find_fault(Instant now, const RolloutLook& look);
  bool hangs(Instant now, const RolloutLook& look, const SideCounts& sample, bool has_control);
  /// kDone if nothing holds the step.
  Reason check_step(Instant now, const RolloutLook& look);

  RolloutPlan plan_;
  Judge judge_;
  Phase phase_ = Phase::kApplying;
  Reason reason_ = Reason::kNotApplied;
  bool must_set_rule_ = true;
  bool has_failed_ = false;
  std::size_t step_ = 0;
  Instant deadline_{};  // Of the step, or of the rollback.
  Instant held_since_{};
  std::vector<Counter> counters_;
  bool is_ejected_ = false;
  SideCounts counts_;
  SideCounts passed_counts_;
  // A step that errors have held up may still pass by a later stretch, which is as long as a step.
  SideCounts stretch_;
  Instant stretch_since_{};
  Instant looked_at_{};
  Instant sampled_at_{};  // When the new side last had requests that ended.
  Instant unhealthy_since_ = kNever;
  Instant stalled_since_ = kNever;
  // Divided, these give how long the old side takes for a request (Little's law).
  double old_waiting_ms_ = 0;
  std::uint64_t old_requests_ = 0;
};

}  // namespace shoal::share
