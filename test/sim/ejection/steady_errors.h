// The detector alone, without HAProxy's text, which is fast enough for whole days.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::test::ejection {

struct Steady {
  std::uint32_t servers = 4;
  std::uint32_t rate = 40;            // Requests a second, of all servers.
  std::uint32_t errors_ppm = 10'000;  // Of each server.
  Duration read_every = 200ms;
  Duration time = 24h;
};

/// How often a server was called an outlier.
[[nodiscard]] std::uint64_t count_outliers(const Steady& load, std::uint64_t seed);

}  // namespace shoal::test::ejection
