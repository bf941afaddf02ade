// Simulates outages of etcd on virtual time. Tasks (etcd::ServiceKey) and the sidecar (etcd::Watcher, etcd::Outage,
// etcd::Departures, sidecar::KeyFacts and sidecar::Core) run their real code, while etcd and HAProxy are fakes. The
// simulation checks HAProxy's server table for these properties:
//
//   - A running task's server never leaves rotation.
//   - A new task's server enters rotation within the documented time.
//   - A stopped or dead task's server leaves rotation within the documented time.
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::etcd_outage {

/// A Plant is a deliberately injected bug that the simulation must detect. Several concern the grace period, during
/// which the sidecar keeps a server whose key is missing after an outage.
enum class Plant : std::uint8_t {
  kNone,
  kNoGrace,         // A server is removed as soon as its key is missing.
  kNoProbe,         // The sidecar sends etcd no periodic test request, so it notices an outage only if its watch fails.
  kNoExtension,     // The grace period is not extended when another outage begins.
  kNoGraceAtStart,  // A restarted sidecar gives no grace period to the servers in its state file.
  kOldCopyIsCurrent,  // The sidecar trusts stale data from an etcd member that has no quorum.
  kGraceForAll,       // Every deleted key gets the grace period, even if no outage can explain the deletion.
  kGraceTooLong,
  kNoSecondRead,  // When its watch resumes, the sidecar does not read the keys again to look for missing ones.
};

/// Runs one simulation. Returns the first failure and a description of the scenario, or an empty string on success.
[[nodiscard]] std::string run(std::uint64_t seed, Plant plant = Plant::kNone);

}  // namespace shoal::test::etcd_outage
