// Defines the reasons that a sidecar (the shoal process beside HAProxy) gives when it accepts a task (a `shoal task`
// process, which runs the user's server) although no HAProxy sends it requests. The task is either on standby (kept in
// reserve) or ejected (temporarily removed for failing requests). It is still accepted, because it would otherwise
// report itself as unhealthy. The two texts must stay, because a task of 1.0.0 looks for them.
#pragma once

#include <cstdint>
#include <string_view>

namespace shoal::announce {

inline constexpr std::string_view kOnStandbyReason = "on standby";
inline constexpr std::string_view kEjectedReason = "ejected";

/// The wire has these numbers.
enum class Idle : std::uint8_t { kNo, kOnStandby, kEjected };

}  // namespace shoal::announce
