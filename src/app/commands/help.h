// `shoal help` prints the help text. The hidden command `shoal __commands` lists all commands as JSON for the script
// packaging/help/generate.
#pragma once

#include <string>

#include "app/cli/output.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/command_list.h"
#include "cli/help.h"

namespace shoal::app::help_command {

struct Options {
  std::string topic;  // This is the first word of COMMAND in `shoal help COMMAND` or `shoal COMMAND --help`.
};

inline int run(const Options& options, CommandContext& context) {
  return print(cli::help_text(context.commands(), options.topic));
}

inline int list_commands(CommandContext& context) { return print(cli::command_list_json(context.commands())); }

inline constexpr cli::Command kCommand{
    .name = "help",
    .completion = {.summary = "show the flags of a command", .operands = cli::Completion::Offer::kCommands},
    .operands = {.read = cli::first_operand<&Options::topic>},
    .run = runs<run>,
};

inline constexpr cli::Command kList{
    .name = "__commands",
    .run = list_commands,
};

}  // namespace shoal::app::help_command
