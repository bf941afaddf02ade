// Computes a cold server's "level": the fraction of its weight that it gets while it warms up. Its "peers" are the
// other servers. The constants in this file were measured with six kinds of cold worker, in rolling deployments that
// paused between replacements. At most 0.9% of the requests were lost, against 3 to 9% without a warm-up
// (test/bench/results.md).
#include "sidecar/policy/warm_up_level.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// A "loss" is a failed or refused request. The count of losses decays over time, so a single loss keeps it above
// kFreshLoss for about 2 s, and above kOldLoss for about 7 s.
constexpr double kFreshLoss = 0.1;
constexpr double kOldLoss = 0.001;
// A server with this mean response time counts as slow, and is allowed only the shortest queue. Each queued request
// could add another second, and the clients in test/bench/warm_up give up after 2 s.
constexpr double kSlowMs = 1000;

/// Returns the server's recent losses if its loss rate is at least twice that of the other servers, and otherwise 0. A
/// worker that refuses excess requests builds no queue, so losses are the only sign that it is overloaded.
double unusual_losses(const WarmUpReading& reading) {
  // A slow server's losses are timeouts. Ignore them, because its queue showed the same overload seconds earlier.
  if (reading.traffic.mean_ms() >= kSlowMs) return 0;
  const double own = reading.traffic.failures + reading.traffic.refusals;
  const double peers = reading.peers_traffic.failures + reading.peers_traffic.refusals;
  return own * reading.peers_traffic.requests >= 2 * peers * reading.traffic.requests ? own : 0;
}

/// Returns how many more requests may wait at the server than at its peers. More requests warm a worker up sooner, but
/// if its responses are slow, a queue soon makes clients time out.
double extra_waiting_allowed(const WarmUpReading& reading) {
  constexpr double kLeast = 0.5;
  constexpr double kMost = 2;
  constexpr double kQuickMs = 750;
  if (unusual_losses(reading) > kOldLoss) return kLeast;
  if (reading.traffic.timed == 0) return 1;
  const double quickness = (kSlowMs - reading.traffic.mean_ms()) / (kSlowMs - kQuickMs);
  return kLeast + (kMost - kLeast) * std::clamp(quickness, 0.0, 1.0);
}

/// Returns a lower bound for the level. The bound approaches 1 as the server's response time and queue length approach
/// those of its peers. Without it, servers that are all cold and overloaded would shift the load back and forth.
double earned_level(const WarmUpReading& reading) {
  constexpr double kFewestResponses = 2;
  if (reading.traffic.timed < kFewestResponses || unusual_losses(reading) > kOldLoss) return 0;
  const double speed = (reading.peers_traffic.mean_ms() + 1) / (reading.traffic.mean_ms() + 1);
  const double likeness = std::min({1.0, speed, (reading.peers_waiting + 1) / (reading.waiting + 1)});
  return likeness * likeness;
}

}  // namespace

double next_warm_up_level(double level, const WarmUpReading& reading) {
  // This is added to the numerator and denominator of `factor`, so that a single request cannot halve the level.
  constexpr double kNoise = 2;
  // Each reading changes the level by a limited factor, because the queue reacts to a new weight only after a delay.
  constexpr double kSteepestFall = 0.5;
  constexpr double kSteepestRise = 1.5;
  constexpr Duration kIdleRiseEvery = 1s;
  // A loss shows that the worker is at its limit, so the level drops sharply and approaches that limit again slowly.
  constexpr double kFallAtLoss = 0.6;
  constexpr double kRiseAfterLoss = 1.03;

  const double wanted = reading.peers_waiting + extra_waiting_allowed(reading);
  double factor = (wanted + kNoise) / (reading.waiting + kNoise);
  if (unusual_losses(reading) > kFreshLoss)
    factor = std::min(factor, reading.has_new_losses ? kFallAtLoss : kRiseAfterLoss);
  // HAProxy's round robin postpones a server's turn each time its weight rises. Raising the level at every reading
  // would starve the server until its weight is far too high. So until a request arrives, raise the level at most once
  // a second, unless the peers need help.
  const bool do_peers_need_help = reading.peers_waiting > reading.waiting + kNoise;
  if (factor > 1 && !reading.has_new_requests && !do_peers_need_help) {
    return reading.waiting == 0 && reading.unchanged_for >= kIdleRiseEvery ? std::min(2 * level, 1.0) : level;
  }
  const double lowest = std::max(kLowestWarmUpLevel, earned_level(reading));
  return std::clamp(level * std::clamp(factor, kSteepestFall, kSteepestRise), lowest, 1.0);
}

}  // namespace shoal::sidecar
