// Decides when a share whose tasks are gone ends. Pure.
//
// A share that has all the requests ends only in favour of a version that its rule has never seen. Without one it waits
// for its tasks, however long they are away.
#pragma once

#include "base/time.h"

namespace shoal::sidecar {

/// We assume that an orchestrator starts a task's replacement within this time of the task's end.
inline constexpr Duration kDeploymentGap = 10min;

class ShareLapse {
 public:
  /// A share ends this long after successors have replaced its last task. When all tasks are stopped for a restart, the
  /// successors leave within this time too.
  static constexpr Duration kAfterReplacement = 10s;
  /// While is_counting(), the caller updates this often.
  static constexpr Duration kUpdateEvery = 1s;

  struct Facts {
    bool is_abandoned = false;     // Its tasks are gone for good, and tasks that the rule does not name can serve.
    bool is_partial = false;       // It has less than all the requests.
    bool has_new_version = false;  // Tasks of a version that the rule has never seen are running.
    bool has_successors = false;   // Such tasks fill its places.
  };
  void update(Instant now, const Facts& facts);

  [[nodiscard]] bool has_lapsed() const { return has_lapsed_; }
  [[nodiscard]] bool is_counting() const { return is_counting_; }
  /// Makes the next update decide afresh, because the rule has changed.
  void reopen() { has_lapsed_ = false; }

 private:
  Facts last_;
  Instant updated_at_{};
  Instant restart_until_{};  // Until then the new version may only be the first to return from a restart of all tasks.
  Duration abandoned_for_{};
  Duration succeeded_for_{};
  bool is_counting_ = false;
  bool has_lapsed_ = false;
};

}  // namespace shoal::sidecar
