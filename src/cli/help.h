// Generates the output of `shoal --help` and `shoal COMMAND --help`.
#pragma once

#include <string>
#include <string_view>

#include "cli/command.h"

namespace shoal::cli {

/// Returns the help of the command whose first word is `topic`. If there is none, returns the overview of all commands.
[[nodiscard]] std::string help_text(CommandTable commands, std::string_view topic);

}  // namespace shoal::cli
