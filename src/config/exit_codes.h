// Defines the exit codes for an invalid command line and for invalid settings. The values are those of sysexits.h.
#pragma once

namespace shoal::config {

inline constexpr int kExitUsage = 64;
inline constexpr int kExitBadSettings = 78;

}  // namespace shoal::config
