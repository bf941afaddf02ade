// The findings of a sidecar that knows no task, and of a task that knows no sidecar. Neither can tell whether the other
// is running, so their fixes have the form "start X; if one is running, Y". `shoal doctor` sees the whole host, and may
// keep only Y.
#pragma once

#include <string_view>

namespace shoal::admin {

inline constexpr std::string_view kNoTaskKnown = "no task is known here";
inline constexpr std::string_view kSeesNo = "it sees no ";  // "sidecar" or "proxy" follows.
inline constexpr std::string_view kIfOneRuns = "; if one is running, ";

}  // namespace shoal::admin
