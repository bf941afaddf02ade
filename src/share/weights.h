// WeightPlan computes HAProxy's server weights from a backend's traffic-splitting rule and its healthy servers. The
// order of the servers does not matter, and identical tasks get identical weights. A "side" is a group of tasks to
// which the rule gives one share, such as version=v2. A task's "own weight" is the weight that it announces.
//
//   1. Each side gets its share. The share of a side without servers is divided among the other sides above 0%. If
//      those have no servers either, the requests go to the first of these groups that has any: tasks that the rule
//      does not name, tasks whose tags are not known yet, and sides at 0%.
//   2. If the sidecar prefers its own zone, a side's local servers get the fraction
//      min(1, 1.4 * number of zones * local weight / total weight) of the side's share. So if every zone's proxies get
//      the same traffic, no task gets more than 1.4 times its fair load. If a side has only one local server, this
//      preference raises it to at most half of the side's share. Remote servers keep a weight of at least 1, so that
//      HAProxy can retry on them.
//   3. The weights are scaled so that the largest is 256, or lower if integer weights then match the shares better.
//
// If only one side gets requests and it is not split by zone, the tasks keep their own weights.
#pragma once

#include <array>
#include <cstdint>

#include "base/containers.h"
#include "share/rule.h"

namespace shoal::share {

inline constexpr std::uint16_t kWeightMax = 256;

/// A Group holds a task's side and zone, which are derived from its tags.
struct Group {
  Side side = kOthers;
  bool is_local = false;   // True if the task is in the sidecar's zone. This is always false if zones are not in use.
  std::uint32_t zone = 0;  // This is a hash of the zone's name.
  friend bool operator==(const Group&, const Group&) = default;
};

class WeightPlan {
 public:
  void reset();
  /// Adds a healthy server with its task's own weight. REQUIRES: 1 <= weight <= kWeightMax.
  void add(const Group& group, std::uint16_t weight);
  /// Computes the weights. If `may_use_standby` is false, the fallback groups of step 1 get no requests even if no side
  /// above 0% has servers.
  void solve(const Rule& rule, bool may_use_standby);

  /// Returns the HAProxy weight for a server whose own weight is `own`, or 0 if it should get no requests. For an
  /// unhealthy server, which was not added, this is the weight that it should have when it recovers.
  [[nodiscard]] std::uint16_t weight(const Group& group, std::uint16_t own) const;
  [[nodiscard]] bool has_servers(Side side) const { return sides_[side].count() > 0; }

 private:
  static constexpr std::size_t kZonesMax = 8;
  static constexpr std::size_t kKindsMax = kSidesMax * 2 * kWeightMax;

  /// A Part describes either the local or the remote servers of a side.
  struct Part {
    std::uint32_t count = 0;
    std::uint32_t own_sum = 0;
    std::uint32_t own_max = 0;
    std::uint64_t unit = 0;    // This is the part's share of the requests divided by `own_sum`.
    std::uint64_t factor = 0;  // Converts an own weight to a HAProxy weight. It has 16 fractional bits.
    std::uint64_t sum = 0;     // Sums the servers' HAProxy weights.
  };
  struct SidePlan {
    Part remote;
    Part local;
    InlineVector<std::uint32_t, kZonesMax> zones;
    std::uint32_t given = 0;  // The side gets this share of the requests, in millionths.
    // If the side has a share but no healthy server, its servers get this weight in case they recover.
    std::uint16_t idle_weight = 0;

    [[nodiscard]] std::uint32_t count() const { return remote.count + local.count; }
    [[nodiscard]] std::uint64_t sum() const { return remote.sum + local.sum; }
    [[nodiscard]] bool is_split() const { return remote.count > 0 && local.count > 0; }
    [[nodiscard]] std::uint64_t given_to_local() const;
  };

  void divide(const Rule& rule, bool may_use_standby);
  void search_scale();
  /// Scales the weights so that the largest is `heaviest`. Returns the worst rounding error of any side's share, on a
  /// scale where 1000 is the largest acceptable error.
  std::uint64_t scale(std::uint64_t heaviest, std::uint64_t peak);
  void sum_up(bool is_local);
  void set_idle_weights(const Rule& rule);

  std::array<SidePlan, kSidesMax> sides_{};
  // Servers are counted by kind. A kind is a combination of side, locality and own weight.
  ZeroedArray<std::uint32_t> counts_{kKindsMax};
  FixedVector<std::uint16_t> kinds_{kKindsMax};
  bool keeps_own_weights_ = false;
};

}  // namespace shoal::share
