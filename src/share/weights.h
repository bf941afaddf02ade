// From a backend's rule and its healthy servers to HAProxy's weights. Pure: the order of the servers does not matter,
// and equal tasks get equal weights.
//
//   1. Each side gets its share. What a side without servers leaves goes to those that have a share; if there are
//      none, to the others; then to the undecided; and last to the sides at 0%.
//   2. With zones, the local servers of a side get min(1, 1.4 * zones * their part of the side's weight) of it. So if
//      all zones' proxies have the same traffic, no task gets more than 1.4 times its even part. A single local server
//      gets at most half. Remote servers keep a weight of 1, so that HAProxy can retry there by itself.
//   3. The heaviest server gets 256, or as much less as whole numbers need to give the shares.
//
// Where there is nothing to divide, the tasks keep their own weights.
#pragma once

#include <array>
#include <cstdint>

#include "base/containers.h"
#include "share/rule.h"

namespace shoal::share {

inline constexpr std::uint16_t kWeightMax = 256;

/// What a task's tags say.
struct Group {
  Side side = kOthers;
  bool is_local = false;   // In the sidecar's zone. Without zones nobody is.
  std::uint32_t zone = 0;  // A hash of its name.
  friend bool operator==(const Group&, const Group&) = default;
};

class WeightPlan {
 public:
  void reset();
  /// A healthy server. REQUIRES: `weight`, its task's own, is 1 to kWeightMax.
  void add(const Group& group, std::uint16_t weight);
  /// `may_use_standby`: sides at 0% may step in.
  void solve(const Rule& rule, bool may_use_standby);

  /// Also of a server that was not added, for the moment at which it becomes healthy. 0 = standby.
  [[nodiscard]] std::uint16_t weight(const Group& group, std::uint16_t own) const;
  [[nodiscard]] bool has_servers(Side side) const { return sides_[side].count() > 0; }

 private:
  static constexpr std::size_t kZonesMax = 8;
  static constexpr std::size_t kKindsMax = kSidesMax * 2 * kWeightMax;

  /// The local or the remote servers of a side.
  struct Part {
    std::uint32_t count = 0;
    std::uint32_t own_sum = 0;
    std::uint32_t own_max = 0;
    std::uint64_t unit = 0;    // Its share for each unit of its tasks' own weight.
    std::uint64_t factor = 0;  // From an own weight to HAProxy's, with 16 bits of fraction.
    std::uint64_t sum = 0;     // Of HAProxy's weights.
  };
  struct SidePlan {
    Part remote;
    Part local;
    InlineVector<std::uint32_t, kZonesMax> zones;
    std::uint32_t given = 0;        // In millionths.
    std::uint16_t idle_weight = 0;  // Of each server while nothing is given.

    [[nodiscard]] std::uint32_t count() const { return remote.count + local.count; }
    [[nodiscard]] std::uint64_t sum() const { return remote.sum + local.sum; }
    [[nodiscard]] bool is_split() const { return remote.count > 0 && local.count > 0; }
    [[nodiscard]] std::uint64_t given_to_local() const;
  };

  void divide(const Rule& rule, bool may_use_standby);
  void search_scale();
  /// Returns how far the shares are off, in thousandths of what is good enough.
  std::uint64_t scale(std::uint64_t heaviest, std::uint64_t peak);
  void sum_up(bool is_local);
  void set_idle_weights(const Rule& rule);

  std::array<SidePlan, kSidesMax> sides_{};
  // Servers are counted by kind: side, zone and own weight.
  ZeroedArray<std::uint32_t> counts_{kKindsMax};
  FixedVector<std::uint16_t> kinds_{kKindsMax};
  bool keeps_own_weights_ = false;
};

}  // namespace shoal::share
