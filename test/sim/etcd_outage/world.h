// Tasks (etcd::ServiceKey), a model of etcd, a sidecar (etcd::Watcher, Outage and Departures, sidecar::KeyFacts
// and Core) and a model of HAProxy, on virtual time. The checkers compare HAProxy's table with the scenario:
//
//   - the server of a living task never leaves rotation
//   - it enters rotation, and that of a stopped or dead task leaves, in the time that the manual gives
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::etcd_outage {

/// Faults in the glue between the sidecar's cores.
enum class Plant : std::uint8_t {
  kNone,
  kNoGrace,           // A missing key is believed at once.
  kNoProbe,           // Only the watch shows an outage.
  kNoExtension,       // A key's time runs out during the next outage.
  kNoGraceAtStart,    // The state file's servers have no time after the first read.
  kOldCopyIsCurrent,  // What a member without a quorum says is believed.
  kGraceForAll,       // Also for keys that were put after the outage.
  kGraceTooLong,
  kNoSecondRead,  // A resumed watch is trusted to show that a missing key is back.
};

/// What the checkers found, with the scenario; empty if nothing.
[[nodiscard]] std::string run(std::uint64_t seed, Plant plant = Plant::kNone);

}  // namespace shoal::test::etcd_outage
