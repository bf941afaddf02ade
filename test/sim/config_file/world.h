// One sidecar's ConfigSync and Reloader, wired as app/haproxy wires them, in a world that the seed makes up.
//
// For five minutes templates break and are repaired, an ACL file comes and goes, checks hang, the disk fills, ports are
// taken, HAProxies and the sidecar restart, and servers change. Then all is repaired, except perhaps the template, and
// the run must come to rest. It is judged by the files and processes of the world, and by what was logged about them.
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::config_file {

/// Faults in the wiring that a run has to find.
enum class Plant : std::uint8_t {
  kNone,
  kSignalOneWaitForAll,  // Every request goes to the first HAProxy.
  kRefusalIsFinal,       // A template that was refused once is never checked again.
  kFallbackLoggedAsWritten,
  kRefreshResetsBackoff,  // Of checks and writes, every 5 s.
  kWriteResetsReloadBackoff,
  kWeightsHeldAfterWrite,  // For 60 s after any write.
  kLostReloadNotNoticed,   // HAProxy is never compared with the file.
};

/// What was found; empty if nothing. `is_traced`: prints each change of the world.
[[nodiscard]] std::string run(std::uint64_t seed, Plant plant, bool is_traced = false);

}  // namespace shoal::test::config_file
