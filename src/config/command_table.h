// The commands that run no role: their words, arguments and options. cli.cc walks the command line with these tables.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/cli.h"

namespace shoal::config {

struct CommandRow {
  std::string_view name;  // "members", "keys list"
  Command::Kind kind;
  std::string_view usage;
  std::size_t least, most;  // Arguments besides options.
  /// Those of its own, with a space after each.
  std::string_view options;
  /// Puts the arguments into the command, after all options. Gives what is wrong, or nothing.
  std::string (*take_arguments)(const std::vector<std::string>& words, Command& command);
};

struct OptionRow {
  std::string_view flag;
  bool Command::*turns_on;  // Null: it has a value.
  /// Gives what is wrong with the value, in words that follow the flag and the value; or nothing.
  std::string (*take_value)(const std::string& value, Command& command);
};

[[nodiscard]] std::span<const CommandRow> command_rows();
/// Null when there is none.
[[nodiscard]] const CommandRow* find_command(std::string_view name);
/// Null when that command has no such option.
[[nodiscard]] const OptionRow* find_option(const CommandRow& command, std::string_view flag);

}  // namespace shoal::config
