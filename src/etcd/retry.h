// How long to wait before a cluster is asked again.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/backoff.h"
#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"

namespace shoal::etcd {

/// `pause`, but at most half of what is left of `lease`. Every pause of a lease's holder goes through here. A lease
/// that is over by our clock counts as whole: a new leader, or a restarted cluster, gives it its full time again.
[[nodiscard]] inline Duration within_lease(Duration pause, const Lease& lease, Instant now, Rng& rng) {
  if (lease.end == kNever) return pause;
  const Duration most = std::max<Duration>((now < lease.end ? lease.end - now : lease.ttl) / 2, 50ms);
  return pause <= most ? pause : most - rng.below(most / 2);
}

/// How long a lease's holder waits for one member before it tries the next; at most `usual`.
[[nodiscard]] inline Duration timeout_within_lease(Duration usual, const Lease& lease, Instant now) {
  constexpr Duration kLeast = 700ms;  // etcd's gRPC proxy passes keep-alives on every 500 ms.
  constexpr Duration kMost = 2s;
  if (lease.end == kNever || now >= lease.end) return usual;
  return std::min(usual, std::clamp((lease.end - now) / 2, kLeast, kMost));
}

/// Anything up to a limit that doubles with each failure: many who lost the same server do not come back together.
class Retry {
 public:
  static constexpr Duration kFirst = 250ms;
  static constexpr Duration kMost = 15s;
  static constexpr Duration kMostDenied = 4s;  // Such a call is cheap: Client limits the logins by itself.

  [[nodiscard]] Duration next(Rng& rng) { return rng.below(wait_after(failures_++, kFirst, kMost)); }
  /// After a call that ended with `code`.
  [[nodiscard]] Duration after(Code code, Rng& rng) {
    if (is_for_people(code)) {
      const Duration most = wait_after(failures_++, 2 * kFirst, kMostDenied);
      return most - rng.below(most / 2);
    }
    const Duration wait = next(rng);
    // For connections Calls has a back-off of its own.
    return code == Code::kUnavailable || code == Code::kDeadlineExceeded ? std::min(wait, rng.below(kFirst)) : wait;
  }
  /// Only they can mend it.
  [[nodiscard]] static bool is_for_people(Code code) {
    return code == Code::kInvalidArgument || code == Code::kPermissionDenied || code == Code::kUnauthenticated;
  }
  [[nodiscard]] bool is_first() const { return failures_ == 0; }
  void reset() { failures_ = 0; }

 private:
  std::uint32_t failures_ = 0;
};

}  // namespace shoal::etcd
