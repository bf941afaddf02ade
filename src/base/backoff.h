// How long to wait after what has failed.
#pragma once

#include <algorithm>
#include <utility>

#include "base/rng.h"
#include "base/time.h"

namespace shoal {

/// The longest wait after so many failures in a row, twice as long each time.
[[nodiscard]] constexpr Duration wait_after(std::uint32_t failures, Duration first, Duration most) {
  return std::min<Duration>(most, first * (1 << std::min(failures, 16U)));
}

/// A wait that doubles each time it is taken, up to a limit. Jitter is the caller's.
class DoublingWait {
 public:
  constexpr DoublingWait(Duration first, Duration most) : first_(first), most_(most), next_(first) {}

  [[nodiscard]] Duration take() { return std::exchange(next_, std::min(2 * next_, most_)); }
  /// What `take` would give.
  [[nodiscard]] Duration peek() const { return next_; }
  void reset() { next_ = first_; }

 private:
  Duration first_;
  Duration most_;
  Duration next_;
};

/// The first restart comes at once (whoever is away fails every request), the next after 1 s, then twice as long
/// each time up to 30 s. A process that was up for a minute starts from the beginning. All with jitter.
class Backoff {
 public:
  static constexpr Duration kAtOnce = 50ms;  // Long enough for what the dead one left behind to end too.
  static constexpr Duration kFirst = 1s;
  static constexpr Duration kMost = 30s;
  static constexpr Duration kSteadyAfter = 60s;
  static constexpr Duration kPardoned = 2 * kFirst;

  [[nodiscard]] Duration next(Duration was_up, Rng& rng) {
    if (was_up >= kSteadyAfter) restarts_ = 0;
    return rng.jittered(restarts_++ == 0 ? kAtOnce : wait_after(restarts_ - 2, kFirst, kMost));
  }
  /// The failures so far were not the process's fault, so the next wait is at most kPardoned.
  void pardon() { restarts_ = std::min(restarts_, 2U); }

 private:
  std::uint32_t restarts_ = 0;
};

}  // namespace shoal
