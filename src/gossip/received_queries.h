// Numbers the queries that reach this node, and remembers where the answers to the latest ones have to go.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/containers.h"
#include "serf/queries.h"

namespace shoal::gossip {

class ReceivedQueries {
 public:
  /// This is more than a sidecar keeps waiting. The memory is touched only as queries arrive.
  static constexpr std::size_t kCapacity = 8192;

  /// Returns the query's number, which is never 0.
  std::uint64_t add(const serf::QueryRef& query) {
    if (ring_.full()) {
      ring_[count_ % kCapacity] = query;
    } else {
      ring_.push_back(query);
    }
    return ++count_;
  }

  /// Returns null for 0, and for a query that has been overwritten, which is long past its deadline.
  [[nodiscard]] const serf::QueryRef* find(std::uint64_t number) const {
    if (number == 0 || number + kCapacity <= count_) return nullptr;
    return &ring_[(number - 1) % kCapacity];
  }

 private:
  FixedVector<serf::QueryRef> ring_{kCapacity};
  std::uint64_t count_ = 0;
};

}  // namespace shoal::gossip
