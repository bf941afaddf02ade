// Detects whether a group of servers gets more requests than it can handle. It does no I/O.
//
// A server's capacity is not known in advance. So a group counts as overloaded when most of its servers at once fail,
// refuse or queue more requests than is usual for their backend, or when the backend's queue in HAProxy is long.
// Callers test this only after the group has lost servers.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

/// UsualLoad tracks the normal traffic of one backend in one HAProxy. Zero-filled memory is a valid initial state.
class UsualLoad {
 public:
  /// `sums` is the traffic of all the backend's servers since the last call. `queued` is the length of the backend's
  /// queue.
  void add(Instant now, const TrafficSums& sums, std::uint64_t queued);

  /// Returns the baseline, which covers about the last 20 s except for the most recent few. Traffic that is clearly
  /// worse than the baseline is left out until it has lasted for several minutes.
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
  double evidence = 0;  // A rise in bad requests must reach this log-likelihood ratio (see share/comparison.h).
  double points = 0;    // The fraction of bad requests must exceed the usual fraction by this much.
  Duration delay{};     // Responses count as delayed if they take twice the usual time plus this much.
};

class GroupLoad {
 public:
  GroupLoad(const UsualLoad& usual, const OverloadLimits& limits) : usual_(usual), limits_(limits) {}

  void add(const ServerTraffic& server);
  /// `lately` is the group's traffic over a longer period, which can reveal a smaller rise in failures.
  [[nodiscard]] bool is_overloaded(const TrafficSums& lately) const;

 private:
  const UsualLoad& usual_;
  OverloadLimits limits_;
  TrafficSums sums_;
  std::uint32_t servers_ = 0;  // Counts only the servers that have traffic.
  std::uint32_t failing_ = 0;
  std::uint32_t refusing_ = 0;
  std::uint32_t queueing_ = 0;
};

}  // namespace shoal::sidecar
