#include "app/started_shoal.h"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "app/command_settings.h"
#include "base/words.h"
#include "cli/command_line.h"
#include "reactor/fs/input_file.h"
#include "reactor/process/process_info.h"

namespace shoal::app {

std::optional<cli::Invocation> invocation_of(pid_t pid, cli::CommandTable commands) {
  const std::string line = reactor::text_of(pid, "cmdline");
  std::string_view rest = line;
  take_until(rest, '\0');  // This is the program's name.
  std::vector<std::string> words;
  while (!rest.empty()) words.emplace_back(take_until(rest, '\0'));
  auto parsed = cli::parse_command_line(commands, words);
  auto* const started = std::get_if<cli::Invocation>(&parsed);
  return started == nullptr ? std::nullopt : std::optional(std::move(*started));
}

std::optional<StartedShoal> started_shoal(pid_t pid, cli::CommandTable commands) {
  // Another program may have arguments that would suit shoal, and SIGHUP might kill it.
  const bool is_shoal = reactor::text_of(pid, "comm").starts_with("shoal");
  const std::optional<cli::Invocation> started = is_shoal ? invocation_of(pid, commands) : std::nullopt;
  if (!started || started->command->scope != cli::Scope::kRole) return std::nullopt;
  const auto load = [pid, invocation = *started](Variables variables) mutable {
    config::Loaded loaded;
    reactor::in_directory_of(pid, [&] {
      // The descriptor would be ours, and not that of the process.
      if (reactor::descriptor_named(invocation.file)) invocation.file.clear();
      SettingsInput input;
      input.refuse_pipes();
      loaded = load_command_settings(invocation, variables, input);
    });
    return loaded;
  };
  return StartedShoal{pid, started->role, load};
}

}  // namespace shoal::app
