#include "sidecar/policy/warm_up_level.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// In a server's fading sums, a single lost request stays above these for about two and seven seconds.
constexpr double kFreshLoss = 0.1;
constexpr double kOldLoss = 0.001;
constexpr double kSlowMs = 1000;

/// Returns the requests that the server has failed or refused, or 0 unless it loses twice as large a part as its peers.
/// A worker that refuses what it cannot take has no queue, so only these show that it gets too much.
double unusual_losses(const WarmUpReading& reading) {
  // The losses of a slow server are timeouts, which only repeat what its queue showed seconds ago.
  if (reading.traffic.mean_ms() >= kSlowMs) return 0;
  const double own = reading.traffic.failures + reading.traffic.refusals;
  const double peers = reading.peers_traffic.failures + reading.peers_traffic.refusals;
  return own * reading.peers_traffic.requests >= 2 * peers * reading.traffic.requests ? own : 0;
}

/// Returns how many more requests may wait at the server than at its peers. More requests warm a worker sooner, but a
/// queue behind slow responses soon outlasts the clients' patience.
double extra_waiting_allowed(const WarmUpReading& reading) {
  constexpr double kLeast = 0.5;
  constexpr double kMost = 2;
  constexpr double kQuickMs = 750;
  if (unusual_losses(reading) > kOldLoss) return kLeast;
  if (reading.traffic.timed == 0) return 1;
  const double quickness = (kSlowMs - reading.traffic.mean_ms()) / (kSlowMs - kQuickMs);
  return kLeast + (kMost - kLeast) * std::clamp(quickness, 0.0, 1.0);
}

/// Returns the level that the server has earned by responding about as fast as its peers, with no longer a queue.
/// Without this bound, servers that are all cold and overloaded would push the load back and forth.
double earned_level(const WarmUpReading& reading) {
  constexpr double kFewestResponses = 2;
  if (reading.traffic.timed < kFewestResponses || unusual_losses(reading) > kOldLoss) return 0;
  const double speed = (reading.peers_traffic.mean_ms() + 1) / (reading.traffic.mean_ms() + 1);
  const double likeness = std::min({1.0, speed, (reading.peers_waiting + 1) / (reading.waiting + 1)});
  return likeness * likeness;
}

}  // namespace

double next_warm_up_level(double level, const WarmUpReading& reading) {
  constexpr double kNoise = 2;  // Adding this to both sides keeps one chance request from halving the level.
  constexpr double kSteepestFall = 0.5;
  constexpr double kSteepestRise = 1.5;
  constexpr Duration kIdleRiseEvery = 1s;
  constexpr double kFallAtLoss = 0.6;
  constexpr double kRiseAfterLoss = 1.03;

  const double wanted = reading.peers_waiting + extra_waiting_allowed(reading);
  double factor = (wanted + kNoise) / (reading.waiting + kNoise);
  if (unusual_losses(reading) > kFreshLoss)
    factor = std::min(factor, reading.has_new_losses ? kFallAtLoss : kRiseAfterLoss);
  // HAProxy's round robin puts off a server's turn each time its weight rises. Rising at every reading would starve the
  // server until its weight is far too high, so the level waits for a request unless the peers need help.
  const bool do_peers_need_help = reading.peers_waiting > reading.waiting + kNoise;
  if (factor > 1 && !reading.has_new_requests && !do_peers_need_help) {
    return reading.waiting == 0 && reading.unchanged_for >= kIdleRiseEvery ? std::min(2 * level, 1.0) : level;
  }
  const double lowest = std::max(kLowestWarmUpLevel, earned_level(reading));
  return std::clamp(level * std::clamp(factor, kSteepestFall, kSteepestRise), lowest, 1.0);
}

}  // namespace shoal::sidecar
