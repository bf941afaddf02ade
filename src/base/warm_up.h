// WarmUp asks the sidecars beside HAProxy to raise a new worker's weight gradually (task.warm_up). A worker is the
// user's server. Its parent process, `shoal task`, sends the WarmUp in its gossip announcement or in its etcd key.
#pragma once

#include <cstdint>

namespace shoal {

/// kSecondsMax and kWorkerIds keep each field within two bytes when encoded, because an announcement has a size limit,
/// and a long list of routes can nearly fill it.
struct WarmUp {
  static constexpr std::uint16_t kSecondsMax = 3600;
  static constexpr std::uint16_t kWorkerIds = 1 << 14;

  std::uint16_t seconds = 0;    // This is 0 if the worker needs no warm-up.
  std::uint16_t worker_id = 0;  // This changes when the task gets a new worker, which restarts the warm-up.
  friend bool operator==(const WarmUp&, const WarmUp&) = default;
};

}  // namespace shoal
