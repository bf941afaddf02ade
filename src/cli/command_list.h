// Exports the table of commands as JSON, from which packaging/help/generate builds the shell completions.
#pragma once

#include <string>

#include "cli/command.h"

namespace shoal::cli {

/// Returns an array with one object for each top-level command that is not hidden. Each object has the keys `name`,
/// `summary`, `operands`, `subcommands` and `flags`. The commands task, proxy and sidecar also have `settings`.
[[nodiscard]] std::string command_list_json(CommandTable commands);

}  // namespace shoal::cli
