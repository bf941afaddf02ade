// RetryState tracks the exponential backoff and the last error of an operation that keeps failing.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/backoff.h"

namespace shoal {

class RetryState {
 public:
  /// The retried operations, such as HAProxy reloads, are too expensive to repeat rapidly. kMaxWait limits how long
  /// recovery takes once the cause is fixed.
  static constexpr Duration kFirstWait = 5s;
  static constexpr Duration kMaxWait = 60s;

  /// Records a failure and doubles the backoff. Returns true if `reason` has changed and is therefore worth logging.
  [[nodiscard]] bool fail(Instant now, const std::string& reason, Rng& rng) {
    not_before_ = now + rng.jittered(wait_after(failures_++, kFirstWait, kMaxWait));
    return std::exchange(reason_, reason) != reason;
  }
  void reset() { *this = {}; }

  [[nodiscard]] bool has_failed() const { return failures_ > 0; }
  [[nodiscard]] Instant not_before() const { return not_before_; }

 private:
  std::uint32_t failures_ = 0;
  Instant not_before_{};
  std::string reason_;
};

}  // namespace shoal
