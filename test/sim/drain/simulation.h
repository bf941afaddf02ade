// One task's life on virtual time: the real supervisor, drain and announcer, wired as in the program. The seed chooses
// the set-up, the traffic, and crashes, restarts, renewals, reloads, frozen, dead and restarted sidecars and stalls of
// etcd up to and during a stop.
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::drain {

/// Faults in the wiring, which the checker has to find.
enum class Plant : std::uint8_t {
  kNone,
  kIgnoresSidecars,
  kIgnoresEtcd,
  kLosesSidecarsResult,
  kKeepsEtcdsEarlierResult,
  kStepsAsideWithoutSidecars,
  kStepsAsideWithoutEtcd,
  kNeverStepsAside,
  kPortsAlwaysIdle,
  kPortsNeverChecked,
  kIdlePortsOverruleEtcd,
  kIdlePortsOverruleSilentSidecar,
  kPrototypeOverrulesEtcd,
  kStopSignalsNewGenerationAtOnce,
  kExitsBeforeKeyIsGone,
  kNoTimeLimit,
  kForgetsDeadSidecars,
  kTrustsRestartedSidecar,
  kTrustsReturnedSidecar,
  kTrustsEveryPeer,
  kNeverBlocks,
  kIgnoresMultiplexing,
  kCountsIdleConnections,
  kAllRequestsAreShort,
  kCutsSilently,
};

/// What the checker has found; empty if nothing.
[[nodiscard]] std::string simulate(std::uint64_t seed, Plant plant = Plant::kNone);

}  // namespace shoal::test::drain
