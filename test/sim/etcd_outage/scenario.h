// Scenario describes one randomly generated run of the simulation: when and how etcd fails, and when each task starts
// and ends.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/rng.h"
#include "base/time.h"

namespace shoal::test::etcd_outage {

/// An etcd client waits at most this long between connection attempts (etcd::Client::Options::backoff_most).
inline constexpr Duration kReconnectMax = 3s;

struct Incident {
  enum class Kind : std::uint8_t {
    kDown,  // All etcd members stop. When they return, every lease restarts with its full TTL.
    // etcd serves only requests that need no quorum. When the quorum returns, every lease restarts with its full TTL.
    kNoQuorum,
    kLeasesExpire,   // etcd loses its quorum. When the incident ends, a stale leader expires every lease.
    kFrozen,         // etcd stops responding, but connections stay open and leases keep counting down.
    kRestored,       // etcd goes down and is restored from a snapshot taken at `snapshot_at`.
    kSidecarCutOff,  // The sidecar cannot reach etcd, but the tasks can.
  };
  Kind kind = Kind::kDown;
  Instant begins{};
  Instant ends{};
  Instant snapshot_at = kNever;
  // The sidecar restarts at this time and loads its state file. HAProxy keeps running.
  Instant sidecar_restarts = kNever;
};

struct Life {
  enum class End : std::uint8_t {
    kStops,     // The task deletes its key but keeps accepting connections, so only etcd shows that it has stopped.
    kIsKilled,  // The task dies, and its host refuses connections.
    kVanishes,  // The task dies, and connections to its host time out.
  };
  // The default is 1 ms because the code under test treats Instant{} as the distant past.
  Instant starts = Instant{} + 1ms;
  Instant ends = kNever;
  End end = End::kStops;
  bool is_json = false;
};

struct Scenario {
  Duration ttl{};
  std::vector<Incident> incidents;  // The incidents are in chronological order and do not overlap.
  // The first task runs throughout. Otherwise the sidecar might keep an ended task in rotation to avoid an empty
  // backend.
  std::vector<Life> tasks;
  Instant last_event{};
};

[[nodiscard]] Scenario draw_scenario(Rng& rng);
[[nodiscard]] std::string to_text(const Scenario& scenario);
/// Formats `at` as milliseconds since the start of the run.
[[nodiscard]] std::string to_text(Instant at);

}  // namespace shoal::test::etcd_outage
