// A sidecar accepts a task that is on standby or ejected, so that the task stays healthy. If no HAProxy sends it
// requests, the answer carries one of these reasons. A task recognises them by their text; older tasks ignore them.
#pragma once

#include <string_view>

namespace shoal::announce {

inline constexpr std::string_view kOnStandbyReason = "on standby";
inline constexpr std::string_view kEjectedReason = "ejected";

[[nodiscard]] constexpr bool is_idle_reason(std::string_view reason) {
  return reason == kOnStandbyReason || reason == kEjectedReason;
}

}  // namespace shoal::announce
