// Builds the warnings and confirmation prompts that `shoal drain` and `shoal maint` show when a command looks like a
// mistake. In both functions, `tasks` holds the names of the selected tasks and must be sorted.
#pragma once

#include <string>
#include <vector>

#include "admin/servers.h"
#include "cli/steer/steer_options.h"

namespace shoal::cli {

/// Returns a warning if --tag was given without --backend and no single backend contains all the selected tasks.
/// Otherwise returns an empty string.
[[nodiscard]] std::string several_backends_warning(const SteerOptions& command,
                                                   const std::vector<admin::Server>& servers,
                                                   const std::vector<std::string>& tasks);

/// Returns a confirmation prompt if the command would leave a backend without servers, or if several_backends_warning()
/// returns a warning. Otherwise returns an empty string.
[[nodiscard]] std::string consent_question(const SteerOptions& command, const std::vector<admin::Server>& servers,
                                           const std::vector<std::string>& tasks);

}  // namespace shoal::cli
