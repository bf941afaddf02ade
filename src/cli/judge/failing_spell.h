// FailingSpell follows the latest requests of a changed task for as long as most of them fail. A version that serves
// well at first and then breaks has failed only a minority of all its requests when its probation is due to end. The
// spell shows that the verdict is still open, and decides it if the failures go on.
#pragma once

#include "base/time.h"
#include "cli/judge/request_tally.h"

namespace shoal::cli {

class FailingSpell {
 public:
  /// Failures that go on for this long are more than a moment's trouble.
  static constexpr Duration kLongTime = 10s;

  /// Call this for each snapshot, with the requests that the task has finished since the previous one. The last two
  /// arguments are those of RequestTally::fails_most().
  void update(Instant now, const RequestTally& fresh, double old_failure_rate, double part) {
    tally_ += fresh;
    if (!tally_.suggests_failure(old_failure_rate, part)) {
      *this = {};
    } else if (fresh.suggests_failure(old_failure_rate, part)) {
      since_ = earlier(since_, now);
      is_conclusive_ =
          now - since_ >= kLongTime && tally_.failures >= kFailuresNeeded && tally_.fails_most(old_failure_rate, part);
    }
  }

  /// Returns true from a failure until the later successes have made up for it.
  [[nodiscard]] bool has_begun() const { return since_ != kNever; }
  [[nodiscard]] bool is_conclusive() const { return is_conclusive_; }

 private:
  // On a quiet site, fewer failures in a row may all come from one client that retries a broken page.
  static constexpr double kFailuresNeeded = 5;

  RequestTally tally_;
  Instant since_ = kNever;
  bool is_conclusive_ = false;
};

}  // namespace shoal::cli
