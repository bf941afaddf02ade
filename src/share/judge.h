// Whether a release's new side clearly fails more requests than the old one. It may be asked after every sample.
//
// Two sequential likelihood-ratio tests (CUSUM) must agree:
//
//   excess   the new side's error rate is above tolerated_rate() of the old side's. This sets the least effect.
//   skew     more failures fall on the new side than its part of the requests explains. The test is conditional on each
//            sample's number of failures, so an outage that hits both sides is no evidence.
//
// For independent failures each raises a false alarm once in about 400,000 samples at worst, right at its limit. Real
// failures come in bursts. So a second counts as at most 50 requests, and gives at most a fifth of the evidence.
// Once the old side has too small a share to compare, the excess alone decides, and takes 20 s instead of 5 s.
#pragma once

#include <array>
#include <cstdint>

#include "base/time.h"

namespace shoal::share {

struct Counts {
  std::uint64_t requests = 0;  // That have ended, the failures among them.
  std::uint64_t failures = 0;

  Counts& operator+=(const Counts& other) {
    requests += other.requests;
    failures += other.failures;
    return *this;
  }
  /// 0 without requests.
  [[nodiscard]] double error_rate() const {
    return requests == 0 ? 0 : static_cast<double>(failures) / static_cast<double>(requests);
  }
};

struct SideCounts {
  Counts new_side;
  Counts old_side;

  SideCounts& operator+=(const SideCounts& other) {
    new_side += other.new_side;
    old_side += other.old_side;
    return *this;
  }
};

/// One and a half times the odds of that error rate, and one percentage point.
[[nodiscard]] double tolerated_rate(double old_rate);

class Judge {
 public:
  /// `earlier`: the old side before the first sample.
  explicit Judge(const Counts& earlier) : baseline_(earlier) {}

  /// What has ended on both sides during the same `span`. `has_control`: the old side has a share to compare with.
  void add(const SideCounts& sample, Duration span, bool has_control);

  [[nodiscard]] bool is_clearly_worse() const;
  /// Evidence is building up, so it is no moment to raise the share.
  [[nodiscard]] bool is_in_doubt() const;
  /// These counts speak for the new side.
  [[nodiscard]] bool tolerates(const SideCounts& counts) const;
  /// These counts are beyond that by two standard deviations. For one look at a long stretch, not for repeated ones.
  [[nodiscard]] bool rejects(const SideCounts& counts) const;
  /// All of the old side's so far.
  [[nodiscard]] const Counts& baseline() const { return baseline_; }

 private:
  /// One sum for each of a small, a large and a huge effect.
  using Evidence = std::array<double, 3>;

  /// Of 1 or more for an alarm.
  [[nodiscard]] double strength() const;

  Counts baseline_;
  Evidence excess_{};
  Evidence skew_{};
  bool has_control_ = true;
};

}  // namespace shoal::share
