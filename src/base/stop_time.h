// Computes how long shoal may take to stop before the platform (such as systemd or Kubernetes) kills it.
#pragma once

#include <algorithm>

#include "base/time.h"

namespace shoal {

// shoal aims to exit this long before the platform sends SIGKILL. A larger margin would shorten the drain, and with a
// much smaller margin a slow shutdown could be cut off.
inline constexpr Duration kPlatformReserve = 2s;

/// Returns the time allowed from the first stop signal until exit, given task.drain_timeout and task.stop_timeout. The
/// result is at least half a second.
[[nodiscard]] constexpr Duration stop_time(Duration drain_timeout, Duration stop_timeout) {
  return std::max<Duration>(500ms, std::min(drain_timeout, stop_timeout - kPlatformReserve));
}

}  // namespace shoal
