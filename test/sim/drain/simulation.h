// Simulates one `shoal task` process from start to exit on virtual time, using the real Supervisor, Drain and
// AnnouncerSet. The seed determines the setup, the traffic and the faults, which occur both before and during the
// task's stop. Workers crash or are replaced, HAProxy reloads, sidecars freeze, die or restart, and etcd stalls.
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::drain {

/// A Plant is a deliberately injected bug that the simulation must detect.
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

/// Runs one simulation. Returns the first failure, or an empty string on success.
[[nodiscard]] std::string simulate(std::uint64_t seed, Plant plant = Plant::kNone);

}  // namespace shoal::test::drain
