// Histogram counts durations in fixed buckets. It is used only for metrics.
#pragma once

#include <array>
#include <cstdint>

#include "base/time.h"

namespace shoal {

class Histogram {
 public:
  static constexpr std::array<Duration, 17> kLimits = {100us, 500us, 1ms, 5ms, 10ms, 25ms, 50ms, 100ms, 250ms,
                                                       500ms, 1s,    2s,  5s,  10s,  30s,  1min, 5min};

  void add(Duration took) {
    std::size_t i = 0;
    while (i < kLimits.size() && took > kLimits[i]) ++i;
    ++counts_[i];
    sum_ += took;
  }
  /// Element i counts the durations in (kLimits[i - 1], kLimits[i]]. The last bucket has no upper limit.
  [[nodiscard]] const std::array<std::uint64_t, kLimits.size() + 1>& counts() const { return counts_; }
  [[nodiscard]] Duration sum() const { return sum_; }

 private:
  std::array<std::uint64_t, kLimits.size() + 1> counts_{};
  Duration sum_{};
};

}  // namespace shoal
