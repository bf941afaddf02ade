// ShareLapse decides when a share ends ("lapses") because its tasks are gone. A share is the part of a backend's
// requests that a rule, such as `version=v2 5%`, gives to the `shoal task` processes with that tag. The class does no
// I/O.
//
// A share of 100% ends only if a new version runs, meaning a version that was not running when the rule was set.
// Without a new version, a share of 100% waits indefinitely for its tasks to return.
#pragma once

#include "base/time.h"

namespace shoal::sidecar {

/// We assume that an orchestrator starts a task's replacement within this time of the task's end. A much shorter time
/// would end shares during a slow deployment. A much longer time would let a share outlive its tasks until an unrelated
/// deployment.
inline constexpr Duration kDeploymentGap = 10min;

class ShareLapse {
 public:
  /// A share ends this long after a new version has replaced its last task. The delay keeps a restart of the whole
  /// service from looking like a replacement. If the share's tasks merely stopped first, the new version's tasks stop
  /// during the delay, which cancels the countdown.
  static constexpr Duration kAfterReplacement = 10s;
  /// The caller must call update() at this interval while is_counting() is true.
  static constexpr Duration kUpdateEvery = 1s;

  struct Facts {
    // True if the share's tasks are gone for good, and tasks that the rule does not name can serve.
    bool is_abandoned = false;
    bool is_partial = false;       // True if the share is below 100%.
    bool has_new_version = false;  // True if tasks of a new version are running.
    bool has_successors = false;   // True if tasks of a new version serve in place of the share's own tasks.
  };
  void update(Instant now, const Facts& facts);

  [[nodiscard]] bool has_lapsed() const { return has_lapsed_; }
  [[nodiscard]] bool is_counting() const { return is_counting_; }
  /// Clears has_lapsed() until the next update(). Call this when the rule has changed.
  void reopen() { has_lapsed_ = false; }

 private:
  Facts last_;
  Instant updated_at_{};
  // Until this time, a share waits for kDeploymentGap instead of kAfterReplacement before it ends. The time is set when
  // the new version's tasks disappear, because the whole service may be restarting. Those tasks may come back before
  // the share's own tasks do, which would look like a replacement.
  Instant restart_until_{};
  Duration abandoned_for_{};
  Duration succeeded_for_{};
  bool is_counting_ = false;
  bool has_lapsed_ = false;
};

}  // namespace shoal::sidecar
