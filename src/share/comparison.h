// Comparison tests whether some servers (`own`) do clearly worse than their peers. `shoal rollout`, outlier ejection
// and `shoal doctor` all use it, each with its own definition of a bad request and its own thresholds (a Standard). The
// test may be repeated after every sample. In this file, a "share" is the fraction of requests that were bad.
//
// A window opens at the servers' first bad request, and counts the requests of both groups from then on. It closes as
// soon as the servers are within the tolerated margin, or have recovered. The servers count as worse only if two
// likelihood-ratio tests both find a significant difference:
//   - The first compares them with the peers during the window, so no server is blamed when all start failing at once.
//   - The second compares them with the peers' history, so no server is blamed for a steady background error rate.
// Real failures come in bursts, so a Standard can also require the difference to last for a minimum time.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.h"
#include "share/counts.h"

namespace shoal::share {

struct Outcomes {
  double requests = 0;
  double bad = 0;

  [[nodiscard]] double share() const { return requests > 0 ? bad / requests : 0; }
  [[nodiscard]] double good() const { return requests - bad; }
  /// Scales both counts down so that `requests` does not exceed `limit`.
  [[nodiscard]] Outcomes at_most(double limit) const { return requests > limit ? *this * (limit / requests) : *this; }
  Outcomes operator+(const Outcomes& other) const { return {requests + other.requests, bad + other.bad}; }
  Outcomes operator-(const Outcomes& other) const { return {requests - other.requests, bad - other.bad}; }
  Outcomes operator*(double factor) const { return {requests * factor, bad * factor}; }
};

[[nodiscard]] inline Outcomes part_of(const Counts& counts, std::uint64_t Counts::*bad) {
  return {static_cast<double>(counts.requests), static_cast<double>(std::min(counts.requests, counts.*bad))};
}

[[nodiscard]] inline double seconds_of(Duration time) { return static_cast<double>(to_ms(time)) / 1000; }
/// Returns the decay factor to apply after `elapsed` to a moving sum whose time constant is `memory`.
[[nodiscard]] inline double fading(Duration elapsed, Duration memory) {
  return seconds_of(memory) / seconds_of(memory + elapsed);
}

/// Returns the log-likelihood ratio for `a` and `b` having different shares rather than the same share. Chance alone
/// produces a value of x about once in e^x tries. Every value named "evidence" is on this scale.
[[nodiscard]] double log_likelihood_ratio(const Outcomes& a, const Outcomes& b);

/// A Margin says how far the share of bad requests may exceed the peers' share. To get the tolerated share, multiply
/// the peers' odds of a bad request by `odds`, convert back to a share, and add `points` (0.01 is one percentage
/// point). For example, if 10% of the peers' requests are bad (odds of 1:9), {2, 0.01} tolerates 2/11 + 0.01, or about
/// 19%. In addition, the fraction `lost` of the remaining requests may be bad.
struct Margin {
  double odds = 1;
  double points = 0;
  double lost = 0;

  [[nodiscard]] double above(double share) const;
  /// Returns the strength of the evidence that `own` exceeds the tolerated share, or 0 if it is within the margin.
  [[nodiscard]] double evidence(const Outcomes& own, const Outcomes& peers) const;
};

struct Standard {
  Margin seen;  // The share measured in the window must exceed this margin.
  // The second test must show that the share exceeds this margin, with evidence of at least `evidence_with_history`.
  Margin proven;
  double evidence_in_window = 0;
  double evidence_with_history = 0;
  double bad_min = 5;
  Duration lasting{};
};

class Comparison {
 public:
  /// Adds the requests that both groups completed during `span`. An improvement counts as a recovery once it has lasted
  /// for `recovery`.
  void add(const Margin& seen, const Outcomes& own, const Outcomes& peers, Duration span = {}, Duration recovery = {});
  /// `usual` is the peers' recent history.
  [[nodiscard]] bool is_worse(const Standard& standard, const Outcomes& usual) const;

  [[nodiscard]] bool is_open() const { return own_.bad > 0; }
  // These return the counts of the current window.
  [[nodiscard]] const Outcomes& own() const { return own_; }
  [[nodiscard]] const Outcomes& peers() const { return peers_; }

 private:
  Outcomes own_;
  Outcomes peers_;
  // Counts the most recent requests of `own_` while they suggest a recovery, that is, while their share of bad requests
  // is less than half that of the whole window.
  Outcomes better_tail_;
  Duration better_for_{};
  // These two sums estimate how long the servers have been failing. Let e be a sample's bad requests above the margin.
  // `excess_` sums e, and `excess_squares_` sums e^2 divided by the sample's seconds. The estimate is excess_^2 /
  // excess_squares_: a steady excess over 10 s gives 10 s, but a one-second burst of any size gives 1 s.
  double excess_ = 0;
  double excess_squares_ = 0;
};

}  // namespace shoal::share
