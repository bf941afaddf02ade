// Simulates a sidecar that writes haproxy.cfg from a template (ConfigSync) and reloads HAProxy (Reloader). The two
// classes are connected as in app/haproxy.
//
// Random events occur for five minutes: the template breaks, an ACL file disappears, `haproxy -c` hangs, the disk
// fills, HAProxy cannot bind its port, processes restart, and servers change. Then all faults are repaired, except that
// the template may stay broken. The reloads must eventually stop. The simulation checks the written file, what each
// HAProxy has loaded, and whether the log reports both correctly.
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::config_file {

/// A Plant is a deliberately injected bug that the simulation must detect.
enum class Plant : std::uint8_t {
  kNone,
  kSignalOneWaitForAll,  // The sidecar waits for every HAProxy to reload, but its requests all go to the first.
  kRefusalIsFinal,       // A template that was refused once is never checked again.
  kFallbackLoggedAsWritten,
  kRefreshResetsBackoff,  // The backoff after a failed `haproxy -c` or write is reset every 5 s.
  kWriteResetsReloadBackoff,
  kWeightsHeldAfterWrite,  // Weight changes are ignored for 60 s after each write.
  kLostReloadNotNoticed,   // HAProxy's running configuration is never compared with the file.
};

/// Runs one simulation. Returns the first failure, or an empty string on success. If `is_traced` is true, every state
/// change is printed.
[[nodiscard]] std::string run(std::uint64_t seed, Plant plant, bool is_traced = false);

}  // namespace shoal::test::config_file
