// `shoal help` describes the commands to people. The hidden `shoal __commands` describes them to packaging/generate.
#pragma once

#include <string>

#include "app/cli/output.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/command_list.h"
#include "cli/help.h"

namespace shoal::app::help_command {

struct Options {
  std::string topic;  // The parser passes the first word of a command, for `help COMMAND` and for `COMMAND --help`.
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
