// Whether some servers do clearly worse than their peers: the one test behind `shoal rollout`, ejection and `shoal
// doctor`. They differ in what they call a bad request, and in their Standard. It may be asked after every sample.
//
// A window opens with the first bad request, and counts the servers' requests and their peers' over the same time. It
// closes as soon as the servers are within the margin, or have recovered. They are worse when chance explains the
// difference neither
//   - against the peers in the window, which clears all when they begin to fail together, nor
//   - against what is usual for the peers, which clears all under a steady share of bad requests.
// Both are likelihood-ratio tests. Real failures come in bursts, so a Standard may also ask that the difference lasts.
#pragma once

#include "base/time.h"

namespace shoal::share {

struct Outcomes {
  double requests = 0;
  double bad = 0;

  [[nodiscard]] double share() const { return requests > 0 ? bad / requests : 0; }
  [[nodiscard]] double good() const { return requests - bad; }
  /// The same share, of at most so many requests.
  [[nodiscard]] Outcomes at_most(double limit) const { return requests > limit ? *this * (limit / requests) : *this; }
  Outcomes operator+(const Outcomes& other) const { return {requests + other.requests, bad + other.bad}; }
  Outcomes operator-(const Outcomes& other) const { return {requests - other.requests, bad - other.bad}; }
  Outcomes operator*(double factor) const { return {requests * factor, bad * factor}; }
};

[[nodiscard]] inline double seconds_of(Duration time) { return static_cast<double>(to_ms(time)) / 1000; }
/// What is left after `elapsed` of a sum that covers about the last `memory`.
[[nodiscard]] inline double fading(Duration elapsed, Duration memory) {
  return seconds_of(memory) / seconds_of(memory + elapsed);
}

/// The logarithm of how much better two shares explain these counts than a common one. Chance alone reaches x about
/// once in e^x tries. All evidence is in this unit.
[[nodiscard]] double log_likelihood_ratio(const Outcomes& a, const Outcomes& b);

/// How far a share of bad requests may be above the peers'.
struct Margin {
  double odds = 1;    // A factor on their odds,
  double points = 0;  // and this on top.

  [[nodiscard]] double above(double share) const;
  /// That `own` is beyond this margin; 0 if it is not.
  [[nodiscard]] double evidence(const Outcomes& own, const Outcomes& peers) const;
};

struct Standard {
  Margin seen;    // The counts have to be beyond this,
  Margin proven;  // and `evidence_with_history` is that they are beyond this.
  double evidence_in_window = 0;
  double evidence_with_history = 0;
  double bad_min = 5;
  Duration lasting{};
};

class Comparison {
 public:
  /// What has ended on both sides during the same `span`. A recovery has to last for `recovery`.
  void add(const Margin& seen, const Outcomes& own, const Outcomes& peers, Duration span = {}, Duration recovery = {});
  /// `usual`: the peers' requests of late.
  [[nodiscard]] bool is_worse(const Standard& standard, const Outcomes& usual) const;

  [[nodiscard]] bool is_open() const { return own_.bad > 0; }
  // Of the open window.
  [[nodiscard]] const Outcomes& own() const { return own_; }
  [[nodiscard]] const Outcomes& peers() const { return peers_; }

 private:
  Outcomes own_;
  Outcomes peers_;
  Outcomes better_tail_;  // The end of `own_`, while that has less than half its share of bad requests.
  Duration better_for_{};
  // Bad requests beyond the margin, and their squares per second. The first squared, over the second, is for how long
  // an even excess would have lasted: a burst counts for its own seconds, however large it is.
  double excess_ = 0;
  double excess_squares_ = 0;
};

}  // namespace shoal::share
