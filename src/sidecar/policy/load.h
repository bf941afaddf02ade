// Whether a group of servers gets more requests than it can carry. Pure.
//
// Nothing tells a server's capacity beforehand. It shows when most servers of the group at once fail or refuse more
// requests than is usual in their backend, or let them queue. The callers ask only after the group has become smaller.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

/// One backend's in one HAProxy. All zero at first.
class UsualLoad {
 public:
  /// Of all its servers, since the last call. `queued`: in the backend's own queue.
  void add(Instant now, const TrafficSums& sums, std::uint64_t queued);

  /// Of about 20 s, without the last few. What is clearly worse counts only once it has lasted for minutes.
  [[nodiscard]] const TrafficSums& sums() const { return usual_; }
  [[nodiscard]] double response_ms() const;
  [[nodiscard]] std::uint64_t queued() const { return queued_; }

 private:
  TrafficSums newest_;
  TrafficSums previous_;
  TrafficSums usual_;
  Instant shift_at_{};
  Duration worse_for_{};
  std::uint64_t queued_ = 0;
};

struct OverloadLimits {
  double evidence = 0;  // See share/comparison.h.
  double points = 0;    // Of more bad requests than usual.
  Duration delay{};     // Beyond twice the usual response time.
};

class GroupLoad {
 public:
  GroupLoad(const UsualLoad& usual, const OverloadLimits& limits) : usual_(usual), limits_(limits) {}

  void add(const ServerTraffic& server);
  /// `lately`: the group's requests over a longer time, in which a smaller rise shows.
  [[nodiscard]] bool is_overloaded(const TrafficSums& lately) const;

 private:
  const UsualLoad& usual_;
  OverloadLimits limits_;
  TrafficSums sums_;
  std::uint32_t servers_ = 0;  // With traffic.
  std::uint32_t failing_ = 0;
  std::uint32_t refusing_ = 0;
  std::uint32_t queueing_ = 0;
};

}  // namespace shoal::sidecar
