// What a task tells the sidecars about task.warm_up, in its announcement or in its key in etcd.
#pragma once

#include <cstdint>

namespace shoal {

/// Both limits keep the numbers at two bytes on the wire, because an announcement with many routes has little room.
struct WarmUp {
  static constexpr std::uint16_t kSecondsMax = 3600;
  static constexpr std::uint16_t kWorkerIds = 1 << 14;

  std::uint16_t seconds = 0;    // This is 0 if the worker needs no warm-up.
  std::uint16_t worker_id = 0;  // This changes when the task has a new worker, which is cold again.
  friend bool operator==(const WarmUp&, const WarmUp&) = default;
};

}  // namespace shoal
