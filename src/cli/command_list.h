// The table of commands as JSON. packaging/generate makes the shell completions from it.
#pragma once

#include <string>

#include "cli/command.h"

namespace shoal::cli {

/// Returns an array with one object for each first word of a listed command. It has the members `name`, `summary`,
/// `operands`, `subcommands`, `flags`, and for a role `settings`.
[[nodiscard]] std::string command_list_json(CommandTable commands);

}  // namespace shoal::cli
