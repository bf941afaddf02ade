// What the function of a command gets from the process, and the two ways to put such a function into a cli::Command.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "app/cli/control_client.h"
#include "app/common/settings_input.h"
#include "cli/command.h"
#include "cli/outcome.h"
#include "config/load.h"

namespace shoal::app {

class CommandContext {
 public:
  /// How the process was started.
  struct Start {
    std::vector<std::string> arguments;  // These lack the program's name, and what a supervising shoal has added.
    std::vector<std::string> environment;
    SettingsInput input;
    bool is_supervised = false;  // The process is the sidecar of a shoal that also runs HAProxy.
  };

  CommandContext(cli::CommandTable commands, cli::Invocation& invocation, Start& start)
      : commands_(commands), invocation_(invocation), start_(start) {}

  [[nodiscard]] cli::CommandTable commands() const { return commands_; }
  [[nodiscard]] const cli::Invocation& invocation() const { return invocation_; }
  [[nodiscard]] const Start& start() const { return start_; }
  [[nodiscard]] cli::Format format() const;

  /// Reads the file, the environment and the flags. A later call reads the file again.
  [[nodiscard]] config::Loaded load_settings();

  /// Loads the settings, prints `notes`, and starts an observer if the cluster has to be asked from outside. Then it
  /// calls `ask`, prints the outcome, and returns the exit code.
  [[nodiscard]] int with_client(const std::function<cli::Outcome(const ControlClient&)>& ask,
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

/// Adapts `int run(const Options&, CommandContext&)`, which prints by itself and returns the exit code.
template <auto kRun>
int runs(CommandContext& context) {
  return context.call_with_options(kRun, context);
}

/// Adapts `cli::Outcome ask(const Options&, const ControlClient&)`, which asks a running shoal.
template <auto kAsk>
int asks(CommandContext& context) {
  return context.with_client(
      [&context](const ControlClient& client) { return context.call_with_options(kAsk, client); });
}

/// Returns true if the settings lead to a cluster, and no shoal runs here that the command could ask instead.
[[nodiscard]] bool falls_back_to_cluster(const config::Loaded& loaded);

}  // namespace shoal::app
