// How much worse than the old tasks the new ones of a rollout may be. A limit without a value is turned off.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"

namespace shoal::share {

struct Limits {
  // In hundredths of a percent of the requests.
  std::optional<std::uint16_t> rise_of_4xx = 1000;
  std::optional<std::uint16_t> rise_of_3xx = 5000;  // A redirect loop, but not better caching.
  std::optional<std::uint16_t> rise_of_aborts = 1000;
  std::optional<double> slowdown = 10;  // A factor on the response time,
  Duration slow_above = 1s;             // which counts only above this.
  bool counts_crashes = true;
  std::optional<std::uint32_t> crashes;  // In one step. Without a value: a tenth of the new tasks.
};

}  // namespace shoal::share
