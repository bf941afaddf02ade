// Defines the reasons that a sidecar (the shoal process beside HAProxy) gives when it accepts a task (a `shoal task`
// process, which runs the user's server) although no HAProxy sends it requests. The task is either on standby (kept in
// reserve) or ejected (temporarily removed for failing requests). It is still accepted, because it would otherwise
// report itself as unhealthy. The task's decoder matches these exact strings.
#pragma once

#include <cstdint>
#include <string_view>

namespace shoal::announce {

inline constexpr std::string_view kOnStandbyReason = "on standby";
inline constexpr std::string_view kEjectedReason = "ejected";

enum class Idle : std::uint8_t { kNo, kOnStandby, kEjected };

}  // namespace shoal::announce
