// ServerTraffic tracks one server's requests over time, from successive readings of HAProxy's counters. It does no I/O.
#pragma once

#include <array>
#include <cstdint>

#include "base/time.h"
#include "share/comparison.h"
#include "sidecar/policy/ledger.h"

namespace shoal::sidecar {

/// Holds request counts as doubles, so that they can decay over time.
struct TrafficSums {
  double requests = 0;
  double failures = 0;
  // Counts 4xx responses and client aborts. Some services always have many, but overload increases them.
  double refusals = 0;
  double timed = 0;
  double time_ms = 0;

  [[nodiscard]] static TrafficSums of(const LedgerEntry& entry);
  /// Multiplies the current sums by `kept`, then adds `more`.
  void add(const TrafficSums& more, double kept = 1);
  [[nodiscard]] double mean_ms() const { return timed > 0 ? time_ms / timed : 0; }
};

/// Counts the requests of the last 10 to 20 seconds, in two buckets of 10 seconds each.
class RecentTally {
 public:
  /// Adds `tally` to the current bucket, or to the previous bucket if `age` is 1. Returns the updated bucket.
  const Tally& add(Instant now, const Tally& tally, std::size_t age = 0);
  [[nodiscard]] Tally at(Instant now) const;

 private:
  std::uint64_t newest_ = 0;  // This is the ServerTraffic::bucket_number() of buckets_[0].
  std::array<Tally, 2> buckets_{};
};

class ServerTraffic {
 public:
  // The buckets hold three minutes of history for status reports.
  static constexpr Duration kBucketTime = 10s;
  static constexpr std::size_t kBuckets = 18;
  [[nodiscard]] static std::uint64_t bucket_number(Instant at) {
    return static_cast<std::uint64_t>(at.time_since_epoch() / kBucketTime);
  }

  /// Records a reading of the counters. The first reading only sets the baseline, unless on_added() preceded it.
  void on_counters(Instant now, const haproxy::CountRow& row);
  /// Call this when HAProxy has just added the server, so that its counters are known to start at 0.
  void on_added(Instant now);
  /// Discards the baseline, because the counters of a new HAProxy process may start at any value (`stats-file`).
  void on_process_replaced();
  /// Forgets the requests that are unanswered so far, so that they do not make the server look hung.
  void forget_unanswered();

  /// Totals only grow, also when HAProxy is reloaded, until they wrap around.
  struct Totals : Tally {
    std::uint32_t asked = 0;    // Counts the HTTP requests that have begun.
    std::uint32_t answers = 0;  // Counts the HTTP responses that have begun.
  };
  [[nodiscard]] const Totals& totals() const { return totals_; }
  /// Returns the number of attempts that have begun, in all HAProxy processes.
  [[nodiscard]] std::uint64_t total() const { return total_; }

  // These accessors return values from the last reading.
  [[nodiscard]] std::uint64_t in_flight() const { return in_flight_; }
  [[nodiscard]] std::uint32_t response_ms() const { return response_ms_; }
  [[nodiscard]] bool is_read() const { return id_ != 0; }
  [[nodiscard]] bool is_http() const { return is_http_; }
  /// Returns the traffic between the last two readings.
  [[nodiscard]] const LedgerEntry& last() const { return last_; }
  /// Returns decaying sums that cover roughly the last second.
  [[nodiscard]] const TrafficSums& latest() const { return latest_; }
  /// Returns the lowest mean response time among the last three readings that included responses.
  [[nodiscard]] std::uint32_t quickest_ms() const;
  /// Returns the time of the last reading that showed a response, or kNever.
  [[nodiscard]] Instant answered_at() const { return answered_at_; }
  /// Returns the number of requests sent to the server since its last response, excluding those that failed. The count
  /// is also reset when new requests stop arriving for a while.
  [[nodiscard]] std::uint32_t unanswered() const { return unanswered_; }
  /// Returns when unanswered() became high enough to suggest a hang, or kNever if it is below that threshold.
  [[nodiscard]] Instant waiting_since() const { return waiting_since_; }
  /// Returns since when the server has owed several HTTP responses without giving any, or kNever. Unlike
  /// waiting_since(), this outlasts pauses between the requests, and reloads.
  [[nodiscard]] Instant mute_since() const { return mute_since_; }
  /// Returns the time of the last reading that showed a new request.
  [[nodiscard]] Instant started_at() const { return started_at_; }

  /// Returns the number of requests that have no response yet, or of open connections in TCP mode.
  [[nodiscard]] std::uint64_t waiting() const { return is_http_ ? ledger_.waiting() : in_flight_; }

  /// Returns a lower bound on how long the server has had requests waiting without answering any. Returns 0 unless
  /// several requests are waiting.
  [[nodiscard]] Duration backlog_age(Instant now) const;
  [[nodiscard]] bool has_backlog() const { return ledger_.waiting() > 0 && !last_.has_answered; }

  struct Bucket {
    std::uint32_t requests = 0;
    std::uint32_t failures = 0;
  };
  /// Returns the current bucket if `age` is 0, the previous bucket if it is 1, and so on.
  [[nodiscard]] Bucket bucket(Instant now, std::size_t age) const;
  /// Returns the counts of the last 10 to 20 seconds, or of a shorter time if the traffic began more recently.
  [[nodiscard]] Tally recent(Instant now) const { return recent_.at(now); }
  [[nodiscard]] Duration recent_span(Instant now) const;
  /// Returns true if enough recent requests have failed to warn the operator.
  [[nodiscard]] bool is_failing(Instant now) const;

 private:
  void note_answers(Instant now, std::uint32_t started, bool has_answered);
  void record(Instant now);

  Ledger ledger_;
  std::uint64_t in_flight_ = 0;
  std::uint64_t total_ = 0;
  Instant read_at_ = kNever;  // kNever means that there is no baseline reading.
  Instant answered_at_ = kNever;
  Instant started_at_{};  // A reading last showed a new request at this time.
  Instant waiting_since_ = kNever;
  Instant mute_since_ = kNever;
  Instant backlog_since_ = kNever;
  Instant busy_since_{};
  Instant recorded_at_{};  // The buckets were last updated at this time.
  std::uint32_t id_ = 0;   // This is HAProxy's id of the server, or 0 before the first reading.
  std::uint32_t unanswered_ = 0;
  std::uint32_t owed_ = 0;  // Counts the HTTP requests since the last response.
  std::uint32_t response_ms_ = 0;
  std::array<std::uint32_t, 3> means_ms_{};  // The newest mean response time comes first.
  bool is_http_ = false;
  LedgerEntry last_;
  Totals totals_;
  TrafficSums latest_;
  std::array<Bucket, kBuckets> buckets_{};
  RecentTally recent_;
};

}  // namespace shoal::sidecar
