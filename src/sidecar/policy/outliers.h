// Whether a server is clearly worse than its peers, and for how long it is ejected then. Pure.
//
// Failures. A window opens with a server's first failure, and counts its requests and those of its peers over the same
// time. It closes as soon as the server does not look much worse in it, or has recovered. The server is an outlier when
// chance explains the difference neither
//   - against the peers in the window, which keeps all in when they begin to fail together, nor
//   - with far greater certainty against the peers' last seconds, which keeps all in under a steady share of errors.
// Both are likelihood-ratio tests, so a server that fails everything is found after a handful of requests at any rate.
//
// Stalls. A server that has answered none of several requests, for much longer than the backend's responses take, is an
// outlier if at least half of the servers with traffic do answer.
#pragma once

#include <cstdint>

#include "base/rng.h"
#include "base/time.h"
#include "sidecar/policy/decide.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

struct Outcomes {
  double requests = 0;
  double failures = 0;

  [[nodiscard]] double share() const { return requests > 0 ? failures / requests : 0; }
  Outcomes operator+(const Outcomes& other) const { return {requests + other.requests, failures + other.failures}; }
  Outcomes operator-(const Outcomes& other) const { return {requests - other.requests, failures - other.failures}; }
};

/// The logarithm of how much better two shares of failures explain these counts than a common one.
[[nodiscard]] double log_likelihood_ratio(const Outcomes& a, const Outcomes& b);

/// The sum over a backend's servers in rotation, at one reading.
struct BackendSample {
  Outcomes last;
  Outcomes history;  // Before `last`.
  std::uint32_t servers = 0;
  std::uint32_t answering = 0;    // Have answered lately, and owe nothing.
  std::uint32_t waiting = 0;      // Have not answered since their last requests.
  std::uint32_t timed = 0;        // Have a response time,
  std::uint64_t response_ms = 0;  // and the sum of those.
  /// It balances by the URL, so one server gets all requests for a broken one.
  bool hashes_urls = false;
};

enum class Outlier : std::uint8_t { kNo, kFails, kStalls };

class OutlierDetector {
 public:
  /// After each reading: first `add_to` for each server in rotation, then `judge` for each.
  void add_to(BackendSample& backend, Instant now, const ServerTraffic& traffic) const;
  /// `is_on_trial`: it has been ejected lately.
  [[nodiscard]] Outlier judge(Instant now, const ServerTraffic& traffic, const BackendSample& backend,
                              bool is_on_trial);

  /// It gets requests and completes none, whatever its peers do.
  [[nodiscard]] bool is_stalled() const { return is_stalled_; }
  /// By its own latest requests alone: kGood, kErrors or kUseless.
  [[nodiscard]] Health health(Instant now) const;
  // The open window.
  [[nodiscard]] const Outcomes& own() const { return own_; }
  [[nodiscard]] const Outcomes& peers() const { return peers_; }

 private:
  void note_latest(Instant now, const Outcomes& last);
  void extend_window(Instant now, const Outcomes& last, const Outcomes& peers_last);
  [[nodiscard]] bool fails(const Outcomes& last, const BackendSample& backend) const;
  [[nodiscard]] bool stalls(Instant now, const ServerTraffic& traffic, const BackendSample& backend, bool is_on_trial);

  Outcomes history_;  // Fades with time.
  Outcomes own_;
  Outcomes peers_;
  Outcomes better_tail_;  // The end of `own_`, while that has less than half its share of failures.
  Outcomes latest_;       // Its last few dozen requests.
  double failures_in_a_row_ = 0;
  Instant failed_at_{};
  Instant judged_at_{};
  Instant opened_at_{};
  bool is_proven_ = false;  // If it stays for want of room, it is judged afresh.
  bool is_stalled_ = false;
};

/// A server's ejections: 10 s for the first, twice as long for each that follows soon.
class Ejection {
 public:
  static constexpr Duration kFirstPause = 10s;
  static constexpr Duration kLongestPause = 5min;
  static constexpr Duration kForgetOneAfter = 1min;  // In rotation.
  static constexpr Duration kTrial = 5s;

  void begin(Instant now, Rng& rng);
  void end(Instant now);
  /// The server leaves for another reason, and begins afresh if it returns.
  void cancel() { *this = {}; }

  [[nodiscard]] bool is_active() const { return until_ != kNever; }
  [[nodiscard]] Instant until() const { return until_; }
  /// It has just returned.
  [[nodiscard]] bool is_on_trial(Instant now) const { return !is_active() && level_ > 0 && now < ended_at_ + kTrial; }
  /// How many ejections still count against it.
  [[nodiscard]] std::uint32_t level(Instant now) const;

 private:
  Instant until_ = kNever;
  Instant ended_at_{};
  std::uint32_t level_ = 0;
};

/// With what led to the last one. Failures of both kinds are in `errors`.
struct EjectionState : Ejection {
  Outlier cause = Outlier::kNo;
  Tally own;
  Tally peers;
  bool is_proposed = false;  // Until the next decision.
};

}  // namespace shoal::sidecar
