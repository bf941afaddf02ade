// How much of its weight a server gets while it warms up. That fraction is called its level.
//
// The level follows the requests that wait for a response, as `balance leastconn` does. Suppose that warm servers have
// one request each. A cold server that has eight loses half of its level at each reading of the counters, and
// one that has none gains up to a half. So a cold server gets as many requests as it can take, which a worker that
// warms up by serving needs, and it gets more as soon as its peers are overloaded. docs/benchmarks.md compares this
// with other mechanisms.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

inline constexpr double kFirstWarmUpLevel = 0.1;
inline constexpr double kLowestWarmUpLevel = 0.01;

/// One reading of HAProxy's counters for a server that warms up, and for its peers.
struct WarmUpReading {
  double waiting = 0;             // So many of its requests have no response yet.
  double peers_waiting = 0;       // So many wait at an average peer, scaled to this server's full weight.
  Duration unchanged_for{};       // No reading has changed its level for this long.
  bool has_new_requests = false;  // It has been given a request since the previous reading.
  bool has_new_losses = false;    // It has failed or refused a request since the previous reading.
  // These two cover about the last second.
  TrafficSums traffic{};
  TrafficSums peers_traffic{};
};

/// Returns the level after this reading, from kLowestWarmUpLevel to 1.
[[nodiscard]] double next_warm_up_level(double level, const WarmUpReading& reading);

/// How far one server has warmed up in one HAProxy.
class WarmUpState {
 public:
  [[nodiscard]] bool is_warming() const { return phase_ == Phase::kWarming; }
  [[nodiscard]] double level() const { return level_; }

 private:
  friend class WarmUps;
  enum class Phase : std::uint8_t {
    kNone,  // Its task has not asked for a warm-up.
    kCold,  // It gets no requests, so its time does not run.
    kWarming,
    kWarm,
  };
  Instant began_at_{};
  Instant read_at_{};     // HAProxy's counters were last read then.
  Instant changed_at_{};  // A reading last changed the level then.
  float level_ = 1;
  std::uint16_t worker_id_ = 0;
  Phase phase_ = Phase::kNone;
  bool has_new_reading_ = false;
};

}  // namespace shoal::sidecar
