// The table of all commands. To add a command, write its file in app/commands/, add it to command_table.cc, and run
// packaging/generate. The files are headers, so that the table is a constant and tests can see each command's options.
#pragma once

#include "cli/command.h"

namespace shoal::app {

[[nodiscard]] cli::CommandTable command_table();

}  // namespace shoal::app
