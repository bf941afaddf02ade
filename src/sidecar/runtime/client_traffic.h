// ClientTraffic counts the requests of one backend as its clients experience them. A request counts once, however often
// HAProxy retries it, and it has failed if the client got a 5xx status from a server or from HAProxy itself.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "sidecar/policy/error_spell.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

class ClientTraffic {
 public:
  using Bucket = ServerTraffic::Bucket;
  /// Counts the requests that have ended with a status below 500, whenever they began.
  struct Responses {
    std::uint64_t all = 0;
    std::uint64_t broken_off = 0;  // These count as errors, although not among failures().
  };

  /// Adds what has happened since the last call. A number is negative if it takes back requests that were counted
  /// twice. The totals never fall, so such a correction is taken from later requests.
  void add(Instant now, std::int64_t requests, std::int64_t failures, Responses responses);
  /// Call this when the cause of the errors so far is gone.
  void end_errors() { errors_ = {}; }

  [[nodiscard]] const ErrorSpell& errors() const { return errors_; }
  /// Returns when a request last succeeded, or kNever if one has failed since.
  [[nodiscard]] Instant served_at() const { return served_at_; }
  [[nodiscard]] std::uint64_t requests() const { return requests_.total; }
  [[nodiscard]] std::uint64_t failures() const { return failures_.total; }
  /// Returns the counts of the current 10 seconds if `age` is 0, of the previous 10 seconds if it is 1, and so on.
  [[nodiscard]] Bucket bucket(Instant now, std::size_t age) const;
  /// Returns the time that the two newest buckets cover, or less if the traffic began more recently.
  [[nodiscard]] Duration recent_span(Instant now) const;

 private:
  struct Rising {
    std::uint64_t total = 0;
    std::int64_t correction = 0;  // This is never positive.
    /// Returns by how much the total has risen.
    std::uint32_t add(std::int64_t count);
  };

  Rising requests_;
  Rising failures_;
  ErrorSpell errors_;
  Instant served_at_ = kNever;
  Instant busy_since_{};
  std::uint64_t newest_ = 0;  // This is the ServerTraffic::bucket_number() of buckets_[0].
  std::array<Bucket, ServerTraffic::kBuckets> buckets_{};
};

}  // namespace shoal::sidecar
