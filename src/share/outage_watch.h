// OutageWatch recognises an outage that hits both sides of a rollout (the new and the old version), such as a failure
// of their database. The new version should not be rolled back for such an outage.
//
// The sides need not fail in the same way. For example, the only new task may be out of rotation as unhealthy, while
// old tasks return errors because shoal keeps a minimum of servers in rotation. Nor do the sides recover at the same
// moment, so the new side gets a grace period after the outage.
#pragma once

#include "base/time.h"
#include "share/counts.h"
#include "share/judge.h"
#include "share/rollout_snapshot.h"

namespace shoal::share {

class OutageWatch {
 public:
  /// Processes one poll of the sidecars (`snapshot`). `ended` counts the requests since the previous poll, and must
  /// already have been added to `judge`. `is_accused` is true if the new side has shown a fault and its rollback is
  /// pending. REQUIRES: `snapshot.sidecars` is not empty.
  void on_snapshot(Instant now, const RolloutSnapshot& snapshot, const SideCounts& ended, const Judge& judge,
                   bool is_accused);

  /// Returns true if both sides were failing at the last poll, even if too briefly to count as an outage.
  [[nodiscard]] bool do_both_fail() const { return both_fail_since_ != kNever; }
  /// Returns true during an outage and its grace period, when the new side must not be judged.
  [[nodiscard]] bool excuses(Instant now) const { return now < excused_until_; }
  [[nodiscard]] bool has_seen_outage() const { return excused_until_ != Instant{}; }

 private:
  /// Tracks the recent crashes of one side, because a worker that restarts at once may appear healthy at every poll.
  class Crashes {
   public:
    void add(Instant now, double count, bool has_working_task);
    /// Returns true if most of the side's tasks fail, or have just crashed.
    [[nodiscard]] bool is_down(const SideSnapshot& side) const;

   private:
    double recent_ = 0;
    Instant recent_until_{};
  };

  Crashes new_crashes_;
  Crashes old_crashes_;
  Instant both_fail_since_ = kNever;
  Instant excused_until_{};
};

}  // namespace shoal::share
