// Whether the worker has requests in flight, by the kernel's word on each connection to its port (task/in_flight.h).
#pragma once

#include <cstdint>

#include "base/containers.h"
#include "base/time.h"

namespace shoal::app {

class WorkerRequests {
 public:
  static constexpr std::size_t kFollowed = 256;  // Of more that wait at once the others count as in flight for longer.

  /// Of the connections to `port` of this host. Where the kernel does not tell of single ones: whether there are any.
  [[nodiscard]] bool any(Instant now, std::uint16_t port);
  [[nodiscard]] static std::uint64_t count(std::uint16_t port);

 private:
  struct Waiting {
    std::uint64_t connection = 0;
    Instant seen_at;  // The last look that found its client waiting.
    bool is_there = true;
  };
  FixedVector<Waiting> waiting_{kFollowed};
};

}  // namespace shoal::app
