// One seeded run of the sidecar's core and a HAProxy. Tasks of three versions start, stop, crash, fail their health
// check and are drained. The sidecar and HAProxy restart, and an operator switches, stages and rolls back.
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::versions {

/// A fault that the run must find.
enum class Plant : std::uint8_t { kNone, kForgetsVersions, kForgetsRollbacks };

/// Returns the first breach with the steps that led to it, or nothing.
[[nodiscard]] std::string run_versions(std::uint64_t seed, Plant plant = Plant::kNone);

}  // namespace shoal::test::versions
