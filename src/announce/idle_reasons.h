// Defines the reasons that a sidecar gives when it accepts a task to which no HAProxy sends requests. The task is
// either on standby (kept in reserve) or ejected (temporarily removed for failing requests). The sidecar still accepts
// the task so that the task's health check passes. Tasks match these exact strings; older versions ignore them.
#pragma once

#include <string_view>

namespace shoal::announce {

inline constexpr std::string_view kOnStandbyReason = "on standby";
inline constexpr std::string_view kEjectedReason = "ejected";

[[nodiscard]] constexpr bool is_idle_reason(std::string_view reason) {
  return reason == kOnStandbyReason || reason == kEjectedReason;
}

}  // namespace shoal::announce
