// CommandContext gives a command access to the process's arguments, environment and settings. The adapters `runs` and
// `asks` turn a command's function into the callback that cli::Command stores.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "app/cli/client/client.h"
#include "app/common/settings_input.h"
#include "cli/command.h"
#include "cli/outcome.h"
#include "config/load.h"

namespace shoal::app {

class CommandContext {
 public:
  struct Start {
    // `arguments` excludes the program name, and any arguments that a supervising shoal process added.
    std::vector<std::string> arguments;
    std::vector<std::string> environment;
    SettingsInput input;
    // True if this process is a sidecar, started by a parent shoal process that also runs HAProxy.
    bool is_supervised = false;
  };

  CommandContext(cli::CommandTable commands, cli::Invocation& invocation, Start& start)
      : commands_(commands), invocation_(invocation), start_(start) {}

  [[nodiscard]] cli::CommandTable commands() const { return commands_; }
  [[nodiscard]] const cli::Invocation& invocation() const { return invocation_; }
  [[nodiscard]] const Start& start() const { return start_; }
  [[nodiscard]] std::vector<std::string>& environment() { return start_.environment; }
  [[nodiscard]] cli::Format format() const;

  /// Loads the settings from the settings file, the environment and the flags. Each call rereads the file.
  [[nodiscard]] config::Loaded load_settings() { return load_settings(start_.environment); }
  [[nodiscard]] config::Loaded load_settings(std::span<const std::string> environment);

  /// Loads the settings, prints `notes`, calls `ask`, prints its outcome, and returns the exit code. If the command
  /// addresses a cluster rather than a local shoal, it first starts an Observer, which queries the cluster without
  /// joining it.
  [[nodiscard]] int with_client(const std::function<cli::Outcome(Client&)>& ask,
                                std::span<const std::string> notes = {});

  /// Calls `function` with the command's options and `argument`.
  template <typename Returned, typename Options, typename Argument>
  Returned call_with_options(Returned (*function)(const Options&, Argument&), Argument& argument) {
    return function(cli::options_in<Options>(invocation_.options), argument);
  }

 private:
  cli::CommandTable commands_;
  cli::Invocation& invocation_;
  Start& start_;
};

/// A command without flags and operands can use this as its options.
struct NoOptions {};

/// Adapts a command of the form `int run(const Options&, CommandContext&)`, which prints its own output and returns the
/// exit code.
template <auto kRun>
int runs(CommandContext& context) {
  return context.call_with_options(kRun, context);
}

/// Adapts a command of the form `cli::Outcome ask(const Options&, Client&)`, which queries a running
/// shoal.
template <auto kAsk>
int asks(CommandContext& context) {
  return context.with_client([&context](Client& client) { return context.call_with_options(kAsk, client); });
}

/// Returns true if no shoal runs on this host, but the settings name a cluster that the command can query instead.
[[nodiscard]] bool falls_back_to_cluster(const config::Loaded& loaded);

}  // namespace shoal::app
