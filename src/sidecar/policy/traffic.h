// One server's requests over time, from successive readings of HAProxy's counters. Pure.
#pragma once

#include <array>
#include <cstdint>

#include "base/time.h"
#include "share/comparison.h"
#include "sidecar/policy/ledger.h"

namespace shoal::sidecar {

/// Sums that can fade with time.
struct TrafficSums {
  double requests = 0;
  double failures = 0;
  double refusals = 0;  // 4xx and aborts. Some services have many, and an overloaded one has more.
  double timed = 0;
  double time_ms = 0;

  [[nodiscard]] static TrafficSums of(const LedgerEntry& entry);
  /// Keeps that part of what it has.
  void add(const TrafficSums& more, double kept = 1);
  [[nodiscard]] double mean_ms() const { return timed > 0 ? time_ms / timed : 0; }
};

/// Of the last 10 to 20 seconds: the newest two of ServerTraffic's buckets.
class RecentTally {
 public:
  /// To the bucket that `now` is in, or with an `age` of 1 to the one before. Returns that bucket.
  const Tally& add(Instant now, const Tally& tally, std::size_t age = 0);
  [[nodiscard]] Tally at(Instant now) const;

 private:
  std::uint64_t newest_ = 0;  // The number of the first.
  std::array<Tally, 2> buckets_{};
};

class ServerTraffic {
 public:
  static constexpr Duration kBucketTime = 10s;
  static constexpr std::size_t kBuckets = 18;
  [[nodiscard]] static std::uint64_t bucket_number(Instant at) {
    return static_cast<std::uint64_t>(at.time_since_epoch() / kBucketTime);
  }

  /// Takes a reading. The first one of a server that may have had requests before only sets the base.
  void on_counters(Instant now, const haproxy::CountRow& row);
  /// HAProxy has just added the server, so its counters are 0.
  void on_added(Instant now);
  /// Another process, whose counters may begin anywhere (`stats-file`).
  void on_process_replaced();
  /// What it has not answered so far is not held against it any more.
  void forget_unanswered();

  // As of the last reading.
  [[nodiscard]] std::uint64_t in_flight() const { return in_flight_; }
  [[nodiscard]] std::uint64_t total() const { return ledger_.started(); }
  [[nodiscard]] std::uint32_t response_ms() const { return response_ms_; }
  [[nodiscard]] bool is_read() const { return id_ != 0; }
  [[nodiscard]] bool is_http() const { return is_http_; }
  /// Between the last two readings.
  [[nodiscard]] const LedgerEntry& last() const { return last_; }
  /// Of about the last second.
  [[nodiscard]] const TrafficSums& latest() const { return latest_; }
  /// The least mean response time among the last three readings that had one.
  [[nodiscard]] std::uint32_t quickest_ms() const;
  /// When it was last seen to have answered; kNever = not yet.
  [[nodiscard]] Instant answered_at() const { return answered_at_; }
  /// Requests that it has been given since then.
  [[nodiscard]] std::uint32_t unanswered() const { return unanswered_; }
  /// Since when those are too many for chance; kNever = they are not.
  [[nodiscard]] Instant waiting_since() const { return waiting_since_; }

  /// Its requests that have no response yet. In TCP mode, its open connections.
  [[nodiscard]] std::uint64_t waiting() const { return is_http_ ? ledger_.waiting() : in_flight_; }

  /// For how long at least the oldest of several requests has waited, with no answer to any since.
  [[nodiscard]] Duration backlog_age(Instant now) const;
  [[nodiscard]] bool has_backlog() const { return ledger_.waiting() > 0 && !last_.has_answered; }

  struct Bucket {
    std::uint32_t requests = 0;
    std::uint32_t failures = 0;
  };
  /// The one `age` places before the one that `now` is in.
  [[nodiscard]] Bucket bucket(Instant now, std::size_t age) const;
  /// Of the last 10 to 20 seconds; less if its traffic began later.
  [[nodiscard]] Tally recent(Instant now) const { return recent_.at(now); }
  [[nodiscard]] Duration recent_span(Instant now) const;
  /// So many of its recent requests have failed that people should know.
  [[nodiscard]] bool is_failing(Instant now) const;

 private:
  void note_answers(Instant now, std::uint32_t started, bool has_answered);
  void record(Instant now);

  Ledger ledger_;
  std::uint64_t in_flight_ = 0;
  Instant read_at_ = kNever;  // kNever = there is no base.
  Instant answered_at_ = kNever;
  Instant started_at_{};  // When it was last seen to have got a request.
  Instant waiting_since_ = kNever;
  Instant backlog_since_ = kNever;
  Instant busy_since_{};
  Instant recorded_at_{};  // In the newest bucket.
  std::uint32_t id_ = 0;   // Whose counters these are; 0 = not read yet.
  std::uint32_t unanswered_ = 0;
  std::uint32_t response_ms_ = 0;
  std::array<std::uint32_t, 3> means_ms_{};  // The newest first.
  bool is_http_ = false;
  LedgerEntry last_;
  TrafficSums latest_;
  std::array<Bucket, kBuckets> buckets_{};
  RecentTally recent_;
};

}  // namespace shoal::sidecar
