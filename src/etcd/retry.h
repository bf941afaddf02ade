// Computes the retry delays and timeouts for calls to etcd.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/backoff.h"
#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"

namespace shoal::etcd {

/// Returns `pause`, capped at half of the lease's remaining time. A lease holder must pass every retry delay through
/// this function. A lease that has expired by our clock may still be renewable, because a new leader or a restarted
/// cluster resets leases to their full TTL. For such a lease, the cap is half of the full TTL.
[[nodiscard]] inline Duration within_lease(Duration pause, const Lease& lease, Instant now, Rng& rng) {
  if (lease.end == kNever) return pause;
  const Duration most = std::max<Duration>((now < lease.end ? lease.end - now : lease.ttl) / 2, 50ms);
  return pause <= most ? pause : most - rng.below(most / 2);
}

/// Returns how long a lease holder waits for one etcd member before it tries the next. The result is at most `usual`.
[[nodiscard]] inline Duration timeout_within_lease(Duration usual, const Lease& lease, Instant now) {
  // This must exceed 500 ms, the interval at which etcd's gRPC proxy forwards keep-alives.
  constexpr Duration kLeast = 700ms;
  // With the default TTL of 10 s, a renewal starts with about 6.7 s left. This cap leaves time to try three members.
  constexpr Duration kMost = 2s;
  if (lease.end == kNever || now >= lease.end) return usual;
  return std::min(usual, std::clamp((lease.end - now) / 2, kLeast, kMost));
}

/// Retry implements exponential backoff with full jitter, so that clients which lost the same server do not all retry
/// at once.
class Retry {
 public:
  /// The longest possible delay doubles from kFirst to kMost. Lower values add load to a failing etcd, and higher
  /// values delay the recovery.
  static constexpr Duration kFirst = 250ms;
  static constexpr Duration kMost = 15s;
  // This caps the delay after etcd has denied a call. Frequent retries are cheap, because etcd::Client rate-limits the
  // expensive logins separately.
  static constexpr Duration kMostDenied = 4s;

  [[nodiscard]] Duration next(Rng& rng) { return rng.below(wait_after(failures_++, kFirst, kMost)); }
  /// Returns the delay before retrying a call that failed with `code`.
  [[nodiscard]] Duration after(Code code, Rng& rng) {
    if (needs_operator(code)) {
      const Duration most = wait_after(failures_++, 2 * kFirst, kMostDenied);
      return most - rng.below(most / 2);
    }
    const Duration wait = next(rng);
    // Keep the delay short after a connection error, because the transport (Calls) has its own backoff for
    // reconnecting.
    return code == Code::kUnavailable || code == Code::kDeadlineExceeded ? std::min(wait, rng.below(kFirst)) : wait;
  }
  /// Returns true for errors that only an operator can fix.
  [[nodiscard]] static bool needs_operator(Code code) {
    return code == Code::kInvalidArgument || code == Code::kPermissionDenied || code == Code::kUnauthenticated;
  }
  [[nodiscard]] bool is_first() const { return failures_ == 0; }
  void reset() { failures_ = 0; }

 private:
  std::uint32_t failures_ = 0;
};

}  // namespace shoal::etcd
