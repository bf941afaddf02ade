#include "cli/command.h"

namespace shoal::cli {

const Command* find_command(CommandTable commands, std::string_view name) {
  for (const Command* command : commands) {
    if (command->name == name) return command;
  }
  return nullptr;
}

const Command* find_by_first_word(CommandTable commands, std::string_view word) {
  for (const Command* command : commands) {
    if (!word.empty() && command->first_word() == word) return command;
  }
  return nullptr;
}

std::vector<std::string_view> subcommands_of(CommandTable commands, std::string_view word) {
  std::vector<std::string_view> words;
  for (const Command* command : commands) {
    if (command->first_word() == word && command->name != word) words.push_back(command->name.substr(word.size() + 1));
  }
  return words;
}

}  // namespace shoal::cli
