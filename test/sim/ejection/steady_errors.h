// Measures the false alarms of OutlierDetector when all servers have the same error rate. The counters go straight to
// the detector, without formatting and parsing HAProxy's output, so whole days can be simulated quickly.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::test::ejection {

struct Steady {
  std::uint32_t servers = 4;
  std::uint32_t rate = 40;            // All servers together get this many requests per second.
  std::uint32_t errors_ppm = 10'000;  // Each server fails this many requests per million.
  Duration read_every = 200ms;
  Duration time = 24h;
};

/// Returns how many times the detector reported a server as an outlier.
[[nodiscard]] std::uint64_t count_outliers(const Steady& load, std::uint64_t seed);

}  // namespace shoal::test::ejection
