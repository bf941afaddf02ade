// Whether a server is clearly worse than its peers, and for how long it is ejected then. Pure.
//
// Failures, aborts and slow responses each have a share/comparison.h, so a server that fails everything is found after
// a handful of requests at any rate. Clients that are bound to a server bring their own failures: they are not held
// against one that completes as much as its peers do.
//
// Stalls. A server that has answered none of several requests, for much longer than the backend's responses take, is an
// outlier if at least half of the servers with traffic do answer, and if long requests do not explain it (stalls.h).
#pragma once

#include <cstdint>

#include "base/rng.h"
#include "base/time.h"
#include "sidecar/policy/decide.h"
#include "sidecar/policy/stalls.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

using share::Outcomes;

/// The sum over a backend's servers in rotation, at one reading.
struct BackendSample {
  Outcomes last;
  Outcomes history;  // Before `last`.
  std::uint32_t servers = 0;
  std::uint32_t answering = 0;    // Have answered lately, and owe nothing.
  std::uint32_t waiting = 0;      // Have not answered since their last requests.
  std::uint32_t timed = 0;        // Have a response time,
  std::uint64_t response_ms = 0;  // and the sum of those.
  double log_pace = 0;            // The sum of the logarithms of their latest response times.
  std::uint32_t uneven = 0;       // Have had slow responses lately.
  double aborts = 0;              // Among `last`.
  double bound = 0;               // Requests of bound clients since the last reading.
  StallEvidence::Sample requests;
  Duration slow_above = 250ms;
  bool ejects_slow = false;
  bool hashes_clients = false;  // Every client is bound.
  /// It balances by the URL, so one server gets all requests for a broken one.
  bool hashes_urls = false;
};

enum class Outlier : std::uint8_t { kNo, kFails, kAborts, kStalls, kSlow };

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
  /// Returns the part of its latest requests that have failed, or 0 if its health is good.
  [[nodiscard]] double failing_share(Instant now) const;
  /// What its peers show it to be, for people: kNo, kAborts or kSlow.
  [[nodiscard]] Outlier finding(Instant now) const;
  /// Of the last verdict kFails: bound clients may be the cause, or most likely are.
  [[nodiscard]] bool may_blame_clients() const;
  [[nodiscard]] bool blames_clients() const;
  [[nodiscard]] Instant failing_since() const { return opened_at_; }
  [[nodiscard]] const share::Comparison& failures() const { return failures_; }
  [[nodiscard]] const share::Comparison& aborts() const { return aborts_; }
  // Response times when it was last slow.
  [[nodiscard]] std::uint32_t own_ms() const { return own_ms_; }
  [[nodiscard]] std::uint32_t peers_ms() const { return peers_ms_; }

 private:
  void note_latest(Instant now, const Outcomes& last);
  [[nodiscard]] bool completes_little(const share::Comparison& window) const;
  [[nodiscard]] bool fails(Instant now, const ServerTraffic& traffic, const BackendSample& backend);
  [[nodiscard]] bool is_aborted(const ServerTraffic& traffic, const BackendSample& backend);
  [[nodiscard]] bool is_slow(Instant now, const ServerTraffic& traffic, const BackendSample& backend);
  [[nodiscard]] bool stalls(Instant now, const ServerTraffic& traffic, const BackendSample& backend, bool is_on_trial);

  share::Comparison failures_;
  share::Comparison aborts_;
  share::Comparison slow_;
  StallEvidence stall_;
  double given_ = 0;  // New requests in the window of `aborts_`, without bound ones that it has answered.
  Outcomes history_;  // Fades with time.
  Outcomes latest_;   // Its last few dozen requests.
  // Requests of bound clients in the window of `failures_`.
  double own_bound_ = 0;
  double peers_bound_ = 0;
  double failures_in_a_row_ = 0;
  Instant failed_at_{};
  Instant judged_at_{};
  Instant opened_at_{};
  Instant uneven_until_{};
  Instant found_at_{};
  std::uint32_t peers_ = 1;
  std::uint32_t own_ms_ = 0;
  std::uint32_t peers_ms_ = 0;
  Outlier finding_ = Outlier::kNo;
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

  void begin(Instant now, Rng& rng, std::uint32_t level_min = 1);
  void end(Instant now);
  /// The present ejection is part of a failure of the whole backend. It lasts no longer than a first one, and does not
  /// make the next one longer.
  void pardon(Instant began_at);
  /// An operator ends the present ejection. The next one counts as the first.
  void lift(Instant now);
  /// The server leaves for another reason, and begins afresh if it returns.
  void cancel() { *this = {}; }

  [[nodiscard]] bool is_active() const { return until_ != kNever; }
  [[nodiscard]] Instant until() const { return until_; }
  [[nodiscard]] bool is_lifted() const { return is_lifted_; }
  /// It has just returned.
  [[nodiscard]] bool is_on_trial(Instant now) const { return !is_active() && level_ > 0 && now < ended_at_ + kTrial; }
  /// How many ejections still count against it.
  [[nodiscard]] std::uint32_t level(Instant now) const;

 private:
  Instant until_ = kNever;
  Instant ended_at_{};
  std::uint32_t level_ = 0;
  bool is_pardoned_ = false;  // The last ejection is part of `level_`, but does not count.
  bool is_lifted_ = false;
};

/// No ejection for a while: twice as long each time that one is needed again soon. All zero at first.
struct EjectionPause {
  Instant until{};
  Duration length{};

  void begin(Instant now, Rng& rng, Duration least = Ejection::kFirstPause);
};

/// What makes a server an outlier.
struct OutlierFacts {
  Outlier cause = Outlier::kNo;
  Outcomes own;  // kStalls: its unanswered requests.
  Outcomes peers;
  std::uint32_t own_ms = 0;  // kSlow
  std::uint32_t peers_ms = 0;

  [[nodiscard]] static OutlierFacts of(Outlier cause, const OutlierDetector& seen, const ServerTraffic& traffic);
};

/// With what led to the last one.
struct EjectionState : Ejection, OutlierFacts {
  EjectionPause for_load;  // The others have done no better without it.
  Instant began_at{};
  double harm = 0;           // The part of the backend's requests that it failed.
  bool may_be_cold = false;  // Its first, and for being slow.
  bool may_blame_clients = false;
  bool is_proposed = false;  // Until the next decision.
};

}  // namespace shoal::sidecar
