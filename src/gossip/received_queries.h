// ReceivedQueries numbers the serf queries that this node receives, and remembers where to send the responses to the
// most recent queries.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/containers.h"
#include "serf/queries.h"

namespace shoal::gossip {

class ReceivedQueries {
 public:
  /// The capacity exceeds the number of queries that a sidecar leaves unanswered at once. The memory is touched only as
  /// queries arrive.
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

  /// Returns null if `number` is 0 or the query has been overwritten. An overwritten query is normally long past its
  /// deadline anyway.
  [[nodiscard]] const serf::QueryRef* find(std::uint64_t number) const {
    if (number == 0 || number + kCapacity <= count_) return nullptr;
    return &ring_[(number - 1) % kCapacity];
  }

 private:
  FixedVector<serf::QueryRef> ring_{kCapacity};
  std::uint64_t count_ = 0;
};

}  // namespace shoal::gossip
