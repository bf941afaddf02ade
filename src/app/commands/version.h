// `shoal version` shows the version, and how the program was built.
#pragma once

#include "app/build_info.h"
#include "app/cli/output.h"
#include "app/command_context.h"
#include "cli/command.h"

namespace shoal::app::version_command {

inline int run(CommandContext& context) { return print(context.format().json ? build_info_json() : build_info_text()); }

inline constexpr cli::Command kCommand{
    .name = "version",
    .overview = "  shoal version                         Show the version (also -v).\n",
    .help =
        "Usage: shoal version [-o json]\n\n"
        "Shows the version, and how the program was built.\n\n"
        "Examples:\n"
        "  shoal version\n",
    .completion = {.summary = "show the version"},
    .run = run,
};

}  // namespace shoal::app::version_command
