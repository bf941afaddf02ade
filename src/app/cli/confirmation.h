// Prompts for confirmation before `shoal drain` or `shoal maint` does something that is likely a mistake.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "admin/servers.h"
#include "app/cli/client/client.h"
#include "cli/steer/steer_options.h"

namespace shoal::app {

/// Returns true if the command takes tasks out of rotation, was not given --yes, and runs at a terminal.
[[nodiscard]] bool may_need_consent(const cli::SteerOptions& command);

/// If may_need_consent() is true, prompts the user when the command would leave a backend without servers, or when its
/// --tag matches tasks in several backends. Returns nullopt if the command may proceed, or a failed outcome if the user
/// does not confirm. `tasks` names the selected tasks, and must be sorted.
[[nodiscard]] std::optional<cli::Outcome> ask_for_consent(const cli::SteerOptions& command,
                                                          const std::vector<admin::Server>& servers,
                                                          const std::vector<std::string>& tasks);

/// Asks the question at the terminal. Returns nullopt if the user agrees, and a failed outcome otherwise.
[[nodiscard]] std::optional<cli::Outcome> ask_to_proceed(const std::string& question);

}  // namespace shoal::app
