#include "share/weights.h"

#include <algorithm>

namespace shoal::share {
namespace {

constexpr std::uint64_t kMillion = 1000000;
constexpr std::uint64_t kOne = 1 << 16;  // This is 1.0 in the fixed-point format of the weight factors.
// Preferring the local zone may load a task with up to 140% of its fair load. A higher limit would keep more requests
// in the zone, at the cost of a less even load.
constexpr std::uint64_t kOverloadPercent = 140;
// search_scale() tries each value from 256 down to this one as the largest server weight. Lower values would make the
// integer weights too coarse.
constexpr std::uint64_t kHeaviestMin = kWeightMax / 2;
// The search stops early once every share is within 0.1 percentage points of its target, and also within 1% of
// min(target, 100% - target).
constexpr std::uint64_t kToleranceMax = kMillion / 1000;
// scale() returns this error for a share that is off by exactly its tolerance.
constexpr std::uint64_t kGoodEnough = 1000;

std::uint16_t clamp_weight(std::uint64_t weight) {
  return static_cast<std::uint16_t>(std::clamp<std::uint64_t>(weight, 1, kWeightMax));
}

std::uint16_t scaled(std::uint64_t factor, std::uint64_t own) { return clamp_weight((factor * own + kOne / 2) / kOne); }

}  // namespace

void WeightPlan::reset() {
  for (const std::uint16_t kind : kinds_) counts_[kind] = 0;
  kinds_.clear();
  sides_ = {};
}

void WeightPlan::add(const Group& group, std::uint16_t weight) {
  SHOAL_ASSERT(weight >= 1 && weight <= kWeightMax && group.side < kSidesMax);
  SidePlan& side = sides_[group.side];
  Part& part = group.is_local ? side.local : side.remote;
  ++part.count;
  part.own_sum += weight;
  part.own_max = std::max<std::uint32_t>(part.own_max, weight);
  if (!side.zones.full() && std::find(side.zones.begin(), side.zones.end(), group.zone) == side.zones.end()) {
    side.zones.push_back(group.zone);
  }
  const auto kind = static_cast<std::uint16_t>((group.side * 2 + (group.is_local ? 1 : 0)) * kWeightMax + weight - 1);
  if (counts_[kind]++ == 0) kinds_.push_back(kind);
}

void WeightPlan::solve(const Rule& rule, bool may_use_standby) {
  divide(rule, may_use_standby);
  std::size_t parts = 0;
  for (const SidePlan& side : sides_) parts += side.given == 0 ? 0 : side.is_split() ? 2 : 1;
  keeps_own_weights_ = parts <= 1;
  if (keeps_own_weights_) {
    for (SidePlan& side : sides_) side.remote.factor = side.local.factor = kOne;
    sum_up(false);
    sum_up(true);
  } else {
    search_scale();
  }
  set_idle_weights(rule);
  // If no server is healthy, all keep their tasks' own weights, so that the first to recover gets requests.
  keeps_own_weights_ = parts == 0 && may_use_standby;
}

void WeightPlan::divide(const Rule& rule, bool may_use_standby) {
  std::array<std::uint64_t, kSidesMax> claims{};
  std::uint64_t all = 0;
  for (Side side = 0; side < kSidesMax; ++side) all += claims[side] = has_servers(side) ? rule.wanted(side) : 0;
  if (all == 0 && may_use_standby && has_servers(kOthers)) all = claims[kOthers] = 1;
  if (all == 0 && may_use_standby && has_servers(kUndecided)) all = claims[kUndecided] = 1;
  if (all == 0 && may_use_standby) {
    for (Side side = 0; side < kSidesMax; ++side) {
      all += claims[side] = sides_[side].remote.own_sum + sides_[side].local.own_sum;
    }
  }
  for (Side side = 0; side < kSidesMax; ++side) {
    if (claims[side] == 0) continue;
    sides_[side].given = static_cast<std::uint32_t>(std::max<std::uint64_t>(1, claims[side] * kMillion / all));
  }
}

std::uint64_t WeightPlan::SidePlan::given_to_local() const {
  const std::uint64_t even = std::uint64_t{given} * local.own_sum / (local.own_sum + remote.own_sum);
  const std::uint64_t most = local.count == 1 ? std::max<std::uint64_t>(even, given / 2) : given;
  return std::min(most, even * zones.size() * kOverloadPercent / 100);
}

void WeightPlan::search_scale() {
  std::uint64_t peak = 1;
  for (SidePlan& side : sides_) {
    if (side.given == 0) continue;
    const std::uint64_t to_local = side.given_to_local();
    side.local.unit = to_local * kOne / std::max(side.local.own_sum, 1U);
    side.remote.unit = (side.given - to_local) * kOne / std::max(side.remote.own_sum, 1U);
    peak = std::max({peak, side.local.unit * side.local.own_max, side.remote.unit * side.remote.own_max});
  }
  std::uint64_t best = kWeightMax;
  std::uint64_t least_error = UINT64_MAX;
  for (std::uint64_t heaviest = kWeightMax; heaviest >= kHeaviestMin && least_error > kGoodEnough; --heaviest) {
    const std::uint64_t error = scale(heaviest, peak);
    if (error >= least_error) continue;
    least_error = error;
    best = heaviest;
  }
  scale(best, peak);
}

std::uint64_t WeightPlan::scale(std::uint64_t heaviest, std::uint64_t peak) {
  for (SidePlan& side : sides_) {
    side.remote.factor = side.remote.unit * heaviest * kOne / peak;
    side.local.factor = side.local.unit * heaviest * kOne / peak;
  }
  sum_up(false);
  for (SidePlan& side : sides_) {
    if (!side.is_split()) {
      side.remote.factor = side.local.factor = side.local.count > 0 ? side.local.factor : side.remote.factor;
      continue;
    }
    // Rounding up may have given the remote servers extra weight. Take that weight from the local servers, because an
    // exact share matters more than the preference for the local zone.
    const std::uint64_t target = side.remote.factor * side.remote.own_sum + side.local.factor * side.local.own_sum;
    const std::uint64_t left = target - std::min(target, side.remote.sum * kOne);
    side.local.factor =
        std::clamp(left / side.local.own_sum, std::min(side.remote.factor, side.local.factor), side.local.factor);
  }
  sum_up(true);
  std::uint64_t all = 0;
  for (const SidePlan& side : sides_) all += side.sum();
  std::uint64_t worst = 0;
  for (const SidePlan& side : sides_) {
    const std::uint64_t given = side.given;
    const std::uint64_t got = side.sum() * kMillion / std::max<std::uint64_t>(all, 1);
    const std::uint64_t tolerance =
        std::clamp<std::uint64_t>(std::min(given, kMillion - given) / 100, 1, kToleranceMax);
    worst = std::max(worst, (std::max(got, given) - std::min(got, given)) * kGoodEnough / tolerance);
  }
  return worst;
}

void WeightPlan::sum_up(bool is_local) {
  for (SidePlan& side : sides_) (is_local ? side.local : side.remote).sum = 0;
  for (const std::uint16_t kind : kinds_) {
    SidePlan& side = sides_[kind / kWeightMax / 2];
    if (side.given == 0 || (kind / kWeightMax % 2 == 1) != is_local) continue;
    Part& part = is_local ? side.local : side.remote;
    part.sum += std::uint64_t{counts_[kind]} * scaled(part.factor, kind % kWeightMax + 1U);
  }
}

/// Sets the weight for a side (the tasks with one share) that has no healthy server. If HAProxy's health check brings
/// one of its servers up before the sidecar reacts, that server should get roughly the side's share.
void WeightPlan::set_idle_weights(const Rule& rule) {
  std::uint64_t all = 0;
  for (const SidePlan& side : sides_) all += side.sum();
  for (Side side = 0; side < kSidesMax; ++side) {
    const std::uint64_t wanted = rule.wanted(side);
    const std::uint64_t weight = wanted == kWhole || all == 0 ? kWeightMax : all * wanted / (kWhole - wanted);
    sides_[side].idle_weight = wanted == 0 ? 0 : clamp_weight(weight);
  }
}

std::uint16_t WeightPlan::weight(const Group& group, std::uint16_t own) const {
  if (keeps_own_weights_) return own;
  const SidePlan& side = sides_[group.side];
  if (side.given == 0) return side.idle_weight;
  return scaled((group.is_local ? side.local : side.remote).factor, own);
}

}  // namespace shoal::share
