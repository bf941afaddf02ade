// Tells the operator whether `shoal ready` has ended ejections. The task only passes the command on to the sidecars, so
// we compare their lists of servers before and after it.
#pragma once

#include <string>
#include <vector>

#include "admin/servers.h"

namespace shoal::app {

/// Returns a note or a warning for each of `tasks` that was ejected in `before`. Waits a few seconds at most for the
/// ejections to end, and not at all if there were none.
[[nodiscard]] std::vector<std::string> report_ejections(const std::string& socket, std::vector<std::string> tasks,
                                                        const std::vector<admin::Server>& before);

}  // namespace shoal::app
