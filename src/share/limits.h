// Limits says how much worse than the old tasks the new tasks of a rollout may be. An unset limit is disabled, unless
// noted otherwise. A task is a `shoal task` process, which runs one of the user's servers.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"

namespace shoal::share {

struct Limits {
  // Each `rise_of_` field limits how much the fraction of requests with that outcome may grow. The unit is 0.01
  // percentage points, so 1000 allows a rise from 2% to 12%.
  std::optional<std::uint16_t> rise_of_4xx = 1000;
  // The default for 3xx is high, because better caching can cause many more 304s. It still catches a redirect loop.
  std::optional<std::uint16_t> rise_of_3xx = 5000;
  std::optional<std::uint16_t> rise_of_aborts = 1000;
  std::optional<double> slowdown = 10;  // The response time may grow by this factor.
  Duration slow_above = 1s;             // Response times up to this value never count as slow.
  bool counts_crashes = true;
  // New tasks may crash this many times per rollout step, or more often if old tasks crash too. If unset, the limit is
  // one crash per ten new tasks.
  std::optional<std::uint32_t> crashes;
};

}  // namespace shoal::share
