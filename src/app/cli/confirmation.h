// Asks the person at the terminal before `shoal drain` or `maint` does what is likely to be a slip.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "admin/servers.h"
#include "app/cli/control_exchange.h"
#include "cli/steer_options.h"

namespace shoal::app {

/// Returns true if the command takes tasks out, lacks --yes, and runs at a terminal.
[[nodiscard]] bool may_need_consent(const cli::SteerOptions& command);

/// Asks if the command would empty a backend, or reach several by a tag. Returns the outcome of a command that is
/// called off, and nothing if it may go on. `tasks` are sorted.
[[nodiscard]] std::optional<cli::Outcome> ask_for_consent(const cli::SteerOptions& command,
                                                          const std::vector<admin::Server>& servers,
                                                          const std::vector<std::string>& tasks);

}  // namespace shoal::app
