// The exit codes for a wrong command line and for wrong settings, as in sysexits.h.
#pragma once

namespace shoal::config {

inline constexpr int kExitUsage = 64;
inline constexpr int kExitBadSettings = 78;

}  // namespace shoal::config
