// Simulates the real sidecar::Core with a fake HAProxy, and checks that requests go to the versions that the operator
// chose. Tasks of three versions start, stop, crash, fail their health checks and are drained. Meanwhile the sidecar
// and HAProxy restart, and the operator changes the versions' traffic shares. In half of the runs, HAProxy has the hold
// and sets cookies, and a chosen version's only task takes planned pauses.
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::versions {

/// A Plant is a deliberately injected bug that the simulation must detect.
enum class Plant : std::uint8_t {
  kNone,
  kForgetsVersions,
  kForgetsRollbacks,
  kForgetsStandIns,
  kForgetsOrder,
  kHidesStarts
};

/// Runs one simulation. Returns the first failure and the steps that led to it, or an empty string on success.
[[nodiscard]] std::string run_versions(std::uint64_t seed, Plant plant = Plant::kNone);

}  // namespace shoal::test::versions
