// Detects servers that do clearly worse than their peers (outliers), and decides for how long to eject them from
// rotation. It does no I/O. A "reading" is one poll of HAProxy's counters, and a "bound" client is one that sticks to a
// server.
//
// Failures, aborts and slow responses each have a statistical test (share/comparison.h), which finds a server that
// fails everything within a handful of requests, whatever the request rate. Bound clients may cause failures
// themselves, so their failures do not count against a server that completes as many requests as its peers.
//
// A server is also an outlier if it stalls, meaning that it leaves several requests unanswered for much longer than the
// backend's usual response time. This applies only if at least half of the servers with traffic do respond, and
// long-lived requests do not explain the wait (see stalls.h).
#pragma once

#include <cstdint>

#include "base/rng.h"
#include "base/time.h"
#include "sidecar/policy/decide.h"
#include "sidecar/policy/stalls.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

using share::Outcomes;

/// A BackendSample sums one reading over all of a backend's servers in rotation.
struct BackendSample {
  Outcomes last;
  Outcomes history;  // Covers the readings before `last`.
  std::uint32_t servers = 0;
  std::uint32_t answering = 0;    // Counts the servers that responded recently and have no unanswered requests.
  std::uint32_t waiting = 0;      // Counts the servers that have not responded since receiving their latest requests.
  std::uint32_t timed = 0;        // Counts the servers whose response time is known.
  std::uint64_t response_ms = 0;  // Sums the servers' response times.
  double log_pace = 0;            // Sums the logarithms of the servers' latest response times.
  std::uint32_t uneven = 0;       // Counts the servers that recently had slow responses.
  double aborts = 0;              // Counts the aborted requests in `last`.
  double bound = 0;               // Counts the requests from bound clients since the previous reading.
  StallEvidence::Sample requests;
  Duration slow_above = 250ms;
  bool ejects_slow = false;
  bool hashes_clients = false;  // True if the backend balances by a hash of the client, so every client is bound.
  /// True if the backend balances by URL, so all requests for a broken URL hit the same server.
  bool hashes_urls = false;
};

enum class Outlier : std::uint8_t { kNo, kFails, kAborts, kStalls, kSlow };

class OutlierDetector {
 public:
  /// Each server has its own detector. After a reading, call add_to() for every server in rotation, and then judge()
  /// for every such server.
  void add_to(BackendSample& backend, Instant now, const ServerTraffic& traffic) const;
  /// `is_on_trial` is true if the server has just returned from an ejection.
  [[nodiscard]] Outlier judge(Instant now, const ServerTraffic& traffic, const BackendSample& backend,
                              bool is_on_trial);

  /// Returns true if the server receives requests but completes none, even if its peers have the same problem.
  [[nodiscard]] bool is_stalled() const { return is_stalled_; }
  /// Returns kGood, kErrors or kUseless, based on the server's recent requests and without comparing it to its peers.
  [[nodiscard]] Health health(Instant now) const;
  /// Returns the fraction of the server's recent requests that failed. It is 0 if health() is kGood, and 1 if kUseless.
  [[nodiscard]] double failing_share(Instant now) const;
  /// Returns kAborts or kSlow if the server was recently such an outlier, and kNo otherwise. This is for status
  /// reports.
  [[nodiscard]] Outlier finding(Instant now) const;
  /// After judge() has returned kFails, may_blame_clients() is true if bound clients could have caused the failures,
  /// and blames_clients() is true if they probably did.
  [[nodiscard]] bool may_blame_clients() const;
  [[nodiscard]] bool blames_clients() const;
  [[nodiscard]] Instant failing_since() const { return opened_at_; }
  [[nodiscard]] const share::Comparison& failures() const { return failures_; }
  [[nodiscard]] const share::Comparison& aborts() const { return aborts_; }
  // These return the server's and its peers' response times from the last reading at which the server was slow.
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
  // Counts the requests started since the current test of `aborts_` began. Requests from bound clients are left out
  // while the server is responding.
  double given_ = 0;
  Outcomes history_;  // Holds the server's past requests, with counts that decay over time.
  Outcomes latest_;   // Covers the server's last few dozen requests.
  // These count the requests from bound clients since the current test of `failures_` began.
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
  // True if the last reading proved the server to be failing. The test then normally starts over, so that a server that
  // cannot be ejected is judged on fresh requests.
  bool is_proven_ = false;
  bool is_stalled_ = false;
};

/// Ejection times one server's ejections. The first lasts about 10 s, and each repeat doubles that, up to about
/// kLongestPause.
class Ejection {
 public:
  // The first ejection is short, so that a false alarm costs little. The cap bounds how long a repaired server stays
  // out.
  static constexpr Duration kFirstPause = 10s;
  static constexpr Duration kLongestPause = 5min;
  static constexpr Duration kForgetOneAfter = 1min;  // Each such period in rotation undoes one doubling.
  // For this long after an ejection, a stall is detected on less evidence, because the server may well still hang.
  static constexpr Duration kTrial = 5s;

  void begin(Instant now, Rng& rng, std::uint32_t level_min = 1);
  void end(Instant now);
  /// Marks the current ejection as caused by a failure of the whole backend. It then lasts only about kFirstPause, and
  /// does not lengthen the next ejection.
  void pardon(Instant began_at);
  /// Ends the current ejection at an operator's request, and resets the doubling.
  void lift(Instant now);
  /// Forgets all ejections. Call this when the server leaves rotation for another reason.
  void cancel() { *this = {}; }

  [[nodiscard]] bool is_active() const { return until_ != kNever; }
  [[nodiscard]] Instant until() const { return until_; }
  [[nodiscard]] bool is_lifted() const { return is_lifted_; }
  /// Returns true if the server has just returned from an ejection.
  [[nodiscard]] bool is_on_trial(Instant now) const { return !is_active() && level_ > 0 && now < ended_at_ + kTrial; }
  /// Returns the number of past ejections that still count toward the doubling.
  [[nodiscard]] std::uint32_t level(Instant now) const;

 private:
  Instant until_ = kNever;
  Instant ended_at_{};
  std::uint32_t level_ = 0;
  // True if the last ejection was pardoned, so the next ejection does not increment `level_`.
  bool is_pardoned_ = false;
  bool is_lifted_ = false;
};

/// An EjectionPause suspends ejections for a while. Its length doubles if it is needed again soon after it ends.
/// Zero-filled memory is a valid initial state.
struct EjectionPause {
  Instant until{};
  Duration length{};

  void begin(Instant now, Rng& rng, Duration least = Ejection::kFirstPause);
};

/// OutlierFacts holds the measurements that made a server an outlier.
struct OutlierFacts {
  Outlier cause = Outlier::kNo;
  Outcomes own;  // For kStalls, `own.requests` is the number of unanswered requests.
  Outcomes peers;
  std::uint32_t own_ms = 0;  // The two response times apply only to kSlow.
  std::uint32_t peers_ms = 0;

  [[nodiscard]] static OutlierFacts of(Outlier cause, const OutlierDetector& seen, const ServerTraffic& traffic);
};

/// EjectionState combines a server's ejection timer with the reasons for its latest ejection.
struct EjectionState : Ejection, OutlierFacts {
  EjectionPause for_load;  // Suspends this server's ejections if the other servers did no better while it was ejected.
  Instant began_at{};
  double harm = 0;  // The server failed this fraction of the whole backend's requests.
  // True if this is the server's first ejection and it is for slowness, so a cold start may explain it.
  bool may_be_cold = false;
  bool may_blame_clients = false;
  // True if an ejection has been proposed, and the next decision about the backend will accept or reject it.
  bool is_proposed = false;
};

}  // namespace shoal::sidecar
