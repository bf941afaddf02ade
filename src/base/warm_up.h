// WarmUp asks the sidecars to raise a new worker's weight gradually (task.warm_up). A task sends it in its announcement
// or in its etcd key.
#pragma once

#include <cstdint>

namespace shoal {

/// kSecondsMax and kWorkerIds keep each field within two bytes when encoded, because an announcement with many routes
/// has little room to spare.
struct WarmUp {
  static constexpr std::uint16_t kSecondsMax = 3600;
  static constexpr std::uint16_t kWorkerIds = 1 << 14;

  std::uint16_t seconds = 0;    // This is 0 if the worker needs no warm-up.
  std::uint16_t worker_id = 0;  // This changes when the task gets a new worker, which restarts the warm-up.
  friend bool operator==(const WarmUp&, const WarmUp&) = default;
};

}  // namespace shoal
