// Declares the table of all commands. To add a command, write a header for it in app/commands/, list it in
// command_table.cc, and run packaging/help/generate. Commands are defined in headers so that the table can be constexpr
// and tests can see each command's options.
#pragma once

#include "cli/command.h"

namespace shoal::app {

[[nodiscard]] cli::CommandTable command_table();

}  // namespace shoal::app
