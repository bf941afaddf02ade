// The parser of the command line. It is strict: an unknown flag or a leftover argument is an error that names the
// nearest known one, and nothing may be abbreviated.
#pragma once

#include <span>
#include <string>
#include <variant>

#include "cli/command.h"
#include "config/exit_codes.h"

namespace shoal::cli {

struct UsageError {
  int exit_code = config::kExitUsage;
  std::string message;  // Names the argument and the nearest known one.
  std::string topic{};  // This is the command whose help explains more, or empty.
};

/// `arguments` lack the program's name, and may be anything. REQUIRES: `commands` has a command with the empty name,
/// and the commands `help` and `version`, which --help and --version stand for.
[[nodiscard]] std::variant<Invocation, UsageError> parse_command_line(CommandTable commands,
                                                                      std::span<const std::string> arguments);

}  // namespace shoal::cli
