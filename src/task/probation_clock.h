// ProbationClock measures the probation of a new worker (the user's server). Only the sidecars see whether that worker
// fails its requests, so the clock counts only the time in which the task has seen every HAProxy.
#pragma once

#include "base/time.h"

namespace shoal::task {

/// Tells how far the task has seen what the HAProxies do.
struct Sight {
  Instant until = kNever;  // Every HAProxy has been seen at this time or later. This is kNever if there is none.
  bool is_lost = false;    // True while some HAProxy's sidecar is absent or silent.
  // The probation lasts up to this much longer, because the worker's latest requests are unanswered or have failed.
  Duration answer_wait{};
};

class ProbationClock {
 public:
  /// A sidecar that has restarted has lost its counts. It needs this long for several readings of HAProxy's counters.
  static constexpr Duration kLeastAfterGap = 3s;
  /// A probation is prolonged by at most this time, after which an absent sidecar's HAProxy counts as gone.
  static constexpr Duration kDelayMost = 10min;

  void start(Instant now, Duration length);
  void follow(Instant now, const Sight& sight);

  [[nodiscard]] bool is_over(Instant now) const { return left_ <= -answer_wait_ || now >= ends_at_ + kDelayMost; }
  /// Returns true if the probation would be over if every HAProxy had been seen all the time.
  [[nodiscard]] bool is_overdue(Instant now) const { return now >= ends_at_; }

 private:
  Duration length_{};
  Duration left_{};  // This is negative while the probation is prolonged.
  Duration answer_wait_{};
  Instant counted_until_{};
  Instant ends_at_{};
};

}  // namespace shoal::task
