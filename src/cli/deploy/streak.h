// Streak measures how long a condition has been true without a break.
#pragma once

#include "base/time.h"

namespace shoal::cli {

class Streak {
 public:
  /// Returns true once `condition` has been true at every call for `time`.
  [[nodiscard]] bool has_lasted(Instant now, bool condition, Duration time) {
    since_ = condition ? earlier(since_, now) : kNever;
    return condition && now - since_ >= time;
  }

 private:
  Instant since_ = kNever;
};

}  // namespace shoal::cli
