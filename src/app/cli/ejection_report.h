// Reports whether `shoal ready` has restored servers that were ejected, that is, temporarily taken out of rotation for
// failing requests. The command goes to a task, which only forwards it to the sidecars, so we compare the sidecars'
// server lists before and after the command.
#pragma once

#include <string>
#include <vector>

#include "admin/servers.h"
#include "app/cli/client/client.h"

namespace shoal::app {

/// For each of `tasks` that is ejected in `before`, returns a note that the ejection has ended, or else a warning.
/// Waits up to a few seconds for the ejections to end, and returns immediately if no task was ejected.
[[nodiscard]] std::vector<std::string> report_ejections(Client& client, std::vector<std::string> tasks,
                                                        const std::vector<admin::Server>& before);

}  // namespace shoal::app
