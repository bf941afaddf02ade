// `shoal doctor` diagnoses problems and suggests fixes.
#pragma once

#include <unistd.h>

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "app/cli/client/system_host.h"
#include "app/cli/output.h"
#include "app/command_context.h"
#include "app/common/process_limits.h"
#include "app/doctor/doctor.h"
#include "app/doctor/doctor_diff.h"
#include "app/doctor/unit_survey.h"
#include "app/observer/observer.h"
#include "base/safe_text.h"
#include "cli/command.h"
#include "config/text.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/system.h"

namespace shoal::app::doctor_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal doctor [-c FILE] [-o json] [HAPROXY.CFG]...\n"
    "       shoal doctor --diff [-c FILE] [--backend BACKEND]... [HAPROXY.CFG]...\n\n"
    "Reports every problem with its effect and its fix, and changes nothing. Run it as the user that\n"
    "shoal runs as.\n\n"
    "Examples:\n"
    "  shoal doctor                                   # Check each shoal on this host.\n"
    "  shoal doctor --join 10.0.0.10                  # Check each proxy and sidecar of a cluster.\n"
    "  shoal doctor --diff /etc/haproxy/haproxy.cfg   # Prepare your own HAProxy for a sidecar.\n\n"
    "Flags:\n"
    "  --diff                    Print the fixes to HAProxy's files and shoal's settings for `patch -p0`,\n"
    "                            checked with `haproxy -c`. What needs your decision goes to stderr.\n"
    "  --backend BACKEND         A backend that tasks will fill. Default: from the settings, or a guess\n\n";

inline constexpr std::string_view kDetails =
    "What is checked:\n"
    "  It checks the settings, each shoal on this host and HAProxy's configuration. If no shoal is\n"
    "  running, it tests the seeds and HAProxy's socket directly. Given HAProxy's files or directories,\n"
    "  it checks only those, and nothing has to run. With --join, it also names the proxies and sidecars\n"
    "  that could not be asked. Under systemd, it reports shoal's units that fail or keep restarting.\n\n";

inline constexpr std::string_view kExitCodes =
    "Exit codes: 0 nothing is wrong (a drain is not a problem); 1 something is wrong; 64 usage.\n"
    "With --diff: 0 nothing to do; 1 a patch or a decision is due, or shoal refused; 69 no patch can be\n"
    "made; 75 shoal did not respond in time; 78 bad settings.\n";

using Options = DoctorOptions;

inline std::string read_backends(const std::string& value, Options& options) {
  for (const std::string_view name : config::split(value, ',')) options.backends.emplace_back(trimmed(name));
  return {};
}

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::diff>("--diff"),
    cli::value_flag<read_backends>("--backend"),
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  const std::vector<std::string>& words = invocation.operands;
  options.paths = words;
  options.file = invocation.file;
  if (options.diff && invocation.json) return "--diff prints a patch, not JSON; leave out -o json";
  return options.backends.empty() || options.diff || !words.empty() ? "" : "--backend needs --diff, or HAProxy's file";
}

/// Prints the diff unmodified, because `patch` needs the exact bytes. On a terminal, control characters are escaped.
inline int print_diff(const cli::Outcome& diff) {
  const int printed = print_exactly(reactor::is_terminal(STDOUT_FILENO) ? escape_unsafe(diff.out, "\n\t") : diff.out);
  print_errors(diff.errors);
  return printed != 0 ? printed : diff.exit_code;
}

/// Runs the checks, by default on this host. Without --diff or HAProxy files, a cluster is checked instead if:
/// - the command line names a cluster, or
/// - no shoal runs here, and the settings only say how to reach a cluster.
/// Settings that also configure a shoal for this host mean that it is down, so this host is checked.
inline int examine(const Options& options, const CommandContext& context, config::Loaded& loaded) {
  SystemHost host;
  Client client(host, loaded, context.format());
  if (options.diff) {
    if (!loaded.errors.empty()) return fail_with(loaded);
    if (names_cluster(loaded)) print_problem("", "note: --diff reads this host's files, and asks no cluster");
    return print_diff(run_doctor_diff(options, client));
  }
  Observer observer;
  Observer::Failure failure;
  std::vector<admin::Finding> of_units;
  if (loaded.errors.empty() && options.paths.empty() &&
      (names_cluster(loaded) || (!describes_local_shoal(loaded) && falls_back_to_cluster(loaded)))) {
    // A failing unit may be the reason why no shoal runs here.
    if (!names_cluster(loaded)) of_units = UnitSurvey().findings();
    failure = observer.start(loaded, context.invocation().command->reach);
  }
  const cli::Outcome found =
      observer.is_started() ? run_doctor_in_cluster(client, of_units) : run_doctor(options, client, failure.errors);
  const int printed = print(found.out);
  print_errors(found.errors);
  return printed != 0 ? printed : found.exit_code;
}

inline int run(const Options& given, CommandContext& context) {
  Options options = given;
  options.commands = context.commands();
  if (!options.diff) reactor::guard_against_stalls();
  config::Loaded loaded = context.load_settings();
  return ensure_descriptors(kDescriptorsToAsk) ? examine(options, context, loaded) : kExitSystemLimit;
}

inline constexpr cli::Command kCommand{
    .name = "doctor",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview = "  shoal doctor                          Find what is wrong, and how to fix it.\n",
    .help = kHelp,
    .details = kDetails,
    .exit_codes = kExitCodes,
    .completion = {.summary = "find problems and their fixes", .operands = cli::Completion::Offer::kFiles},
    .usage = "shoal doctor [-c FILE] [--diff] [--backend BACKEND]... [HAPROXY.CFG]...",
    .flags = kFlags,
    .operands = {.max = cli::Operands::kMany, .read = cli::operands_by<read_operands>},
    .run = runs<run>,
};

}  // namespace shoal::app::doctor_command
