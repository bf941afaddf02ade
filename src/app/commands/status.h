// `shoal status` shows the state of each shoal on this host.
#pragma once

#include <array>
#include <string_view>

#include "app/cli/client/shoal_choice.h"
#include "app/cli/host_status.h"
#include "app/cli/watch_driver.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "cli/show/control_answer.h"

namespace shoal::app::status_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal status [--watch] [--timeout TIME] [-o json]\n\n"
    "Shows the state of each shoal on this host: first the services and HAProxies of a proxy or sidecar,\n"
    "then each task's worker, its address, and whether it gets requests.\n\n"
    "Examples:\n"
    "  shoal status\n"
    "  shoal status -o json   # Print one line for each shoal.\n\n"
    "Flags:\n"
    "  --watch                   Refresh every two seconds, until Ctrl-C.\n"
    "  --timeout TIME            Response timeout, 1ms to 1m. Default: 5s\n\n";

inline constexpr std::string_view kDetails =
    "Columns for each HAProxy:\n"
    "  CLAIMED servers belong to a known task, and MISSING ones should be in rotation but are not.\n"
    "  RECONCILED is the time since the last full comparison. SENT and REFUSED count commands.\n\n";

struct Options {
  bool watches = false;
  Duration timeout = 5s;
};

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::watches>("--watch"),
    cli::value_flag<&Options::timeout, cli::read_up_to_a_minute>("--timeout"),
};

inline cli::Outcome show_once(const Options& options, Client& client) {
  const ControlChoice choice = choose_control_socket(client, false);
  if (!choice.candidates.empty()) return host_status(client, choice.candidates, options.timeout);
  if (choice.failure) return *choice.failure;
  return client.at(choice.socket).tell({"/v1/status", options.timeout}, cli::tell_status);
}

inline cli::Outcome ask(const Options& options, Client& client) {
  const auto show = [&options](Client& each) { return show_once(options, each); };
  return options.watches ? print_repeatedly(client, show) : show(client);
}

inline constexpr cli::Command kCommand{
    .name = "status",
    .scope = cli::Scope::kThisHost,
    .overview = "  shoal status [--watch]                Show the state of each shoal on this host.\n",
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "show the state of each shoal on this host"},
    .usage = "shoal status [--watch]",
    .flags = kFlags,
    .run = asks<ask>,
};

}  // namespace shoal::app::status_command
