// Computes the fraction of its weight that a server gets while it warms up. That fraction is called its "level".
//
// Like `balance leastconn`, the level depends on how many requests are waiting for a response. Suppose that the other
// servers (the peers) have one waiting request each. At each reading of HAProxy's counters, a cold server with eight
// waiting requests loses half of its level, and a cold server with none gains up to 50%.
//
// A cold server thus gets as many requests as it can handle, which matters for workers that only warm up by serving. It
// gets more as soon as its peers are overloaded. test/bench/results.md compares this with other mechanisms.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

// A much higher first level would overload a cold worker before the first reading. Gaining 50% per reading, a server
// rises from this level to its full weight in six readings.
inline constexpr double kFirstWarmUpLevel = 0.1;
// At the default weight of 100, this level gives weight 1, the lowest that still gets requests.
inline constexpr double kLowestWarmUpLevel = 0.01;

/// Holds one reading of HAProxy's counters for a server that is warming up, and for its peers.
struct WarmUpReading {
  double waiting = 0;  // Counts the server's requests that have no response yet.
  // This is the mean number of waiting requests per peer, scaled to this server's full weight.
  double peers_waiting = 0;
  Duration unchanged_for{};       // This is the time since a reading last changed the level.
  bool has_new_requests = false;  // True if the server has received a request since the previous reading.
  bool has_new_losses = false;    // True if the server has failed or refused a request since the previous reading.
  // Both sums cover roughly the last second.
  TrafficSums traffic{};
  TrafficSums peers_traffic{};
};

/// Returns the level after this reading, from kLowestWarmUpLevel to 1.
[[nodiscard]] double next_warm_up_level(double level, const WarmUpReading& reading);

/// Tracks how far one server has warmed up in one HAProxy.
class WarmUpState {
 public:
  [[nodiscard]] bool is_warming() const { return phase_ == Phase::kWarming; }
  [[nodiscard]] double level() const { return level_; }

 private:
  friend class WarmUps;
  enum class Phase : std::uint8_t {
    kNone,  // The task has not asked for a warm-up.
    kCold,  // The server gets no requests, so its warm-up period has not started.
    kWarming,
    kWarm,
  };
  Instant began_at_{};
  Instant read_at_{};     // This is when HAProxy's counters were last read.
  Instant changed_at_{};  // This is when a reading last changed the level.
  float level_ = 1;
  std::uint16_t worker_id_ = 0;
  Phase phase_ = Phase::kNone;
  bool has_new_reading_ = false;
};

}  // namespace shoal::sidecar
