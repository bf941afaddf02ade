// Names the backend of a task that has no port, such as a job worker's (task.listen = "off").
#pragma once

#include <string_view>

namespace shoal {

/// This stands in the task's tags, token and status. No backend of HAProxy can have such a name.
inline constexpr std::string_view kNoBackend = "(none)";

}  // namespace shoal
