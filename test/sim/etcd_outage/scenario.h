// What happens in one run, all drawn from its seed: the outages of etcd and the lives of the tasks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/rng.h"
#include "base/time.h"

namespace shoal::test::etcd_outage {

/// The longest that a client waits between two attempts to connect (etcd::Client::Options::backoff_most).
inline constexpr Duration kReconnectMax = 3s;

struct Incident {
  enum class Kind : std::uint8_t {
    kDown,           // All members stop. Afterwards each lease has its full time again.
    kNoQuorum,       // Likewise, but a member answers what it can answer alone.
    kLeasesExpire,   // No quorum, and at the end a stale leader expires every lease.
    kFrozen,         // Connections stay open and silent, and the leases' time runs on.
    kRestored,       // Down, and back with the store as it was at `snapshot_at`.
    kSidecarCutOff,  // etcd serves the tasks.
  };
  Kind kind = Kind::kDown;
  Instant begins{};
  Instant ends{};
  Instant snapshot_at = kNever;
  Instant sidecar_restarts = kNever;  // With its state file; HAProxy runs on.
};

struct Life {
  enum class End : std::uint8_t {
    kStops,     // Deletes its key, and then still accepts connections: nothing but the key shows that it has stopped.
    kIsKilled,  // Its host refuses connections.
    kVanishes,  // Its host is silent.
  };
  Instant starts = Instant{} + 1ms;  // To the cores, Instant{} is "long ago".
  Instant ends = kNever;
  End end = End::kStops;
  bool is_json = false;
};

struct Scenario {
  Duration ttl{};
  std::vector<Incident> incidents;  // One after the other.
  std::vector<Life> tasks;          // The first lives throughout, so that the removal floor holds nobody.
  Instant last_event{};
};

[[nodiscard]] Scenario draw_scenario(Rng& rng);
[[nodiscard]] std::string to_text(const Scenario& scenario);
/// Milliseconds since the start of the run.
[[nodiscard]] std::string to_text(Instant at);

}  // namespace shoal::test::etcd_outage
