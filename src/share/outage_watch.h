// Recognises an outage that both sides of a rollout share, such as that of their database.
//
// The sides need not fail in the same way. The only canary may be out of rotation as unhealthy, while the removal floor
// keeps old tasks in, which respond with errors. Nor do the sides recover at the same moment, so the new side is
// excused for some time after the outage.
#pragma once

#include "base/time.h"
#include "share/counts.h"
#include "share/judge.h"
#include "share/rollout_look.h"

namespace shoal::share {

class OutageWatch {
 public:
  /// `ended` is what all sidecars have counted since the last look, and `judge` has already seen it. `is_accused` says
  /// that a fault of the new side awaits its verdict. REQUIRES: the look has a sidecar.
  void on_look(Instant now, const RolloutLook& look, const SideCounts& ended, const Judge& judge, bool is_accused);

  /// Returns true if both sides were in trouble at the last look. That may be too brief to be an outage.
  [[nodiscard]] bool do_both_fail() const { return both_fail_since_ != kNever; }
  /// Returns true during an outage and shortly after it. Nothing then counts for or against the new side.
  [[nodiscard]] bool excuses(Instant now) const { return now < excused_until_; }
  [[nodiscard]] bool has_seen_outage() const { return excused_until_ != Instant{}; }

 private:
  /// Follows the crashes of one side. A worker that restarts at once may look healthy at every look.
  class Crashes {
   public:
    void add(Instant now, double count, bool has_working_task);
    /// Returns true if most of the side's tasks fail, or have just crashed.
    [[nodiscard]] bool is_down(const SideLook& side) const;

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
