// `shoal drain` and `shoal maint` take tasks out of rotation, and `shoal ready` puts them back.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "app/cli/steer_driver.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/flag_values.h"

namespace shoal::app::steer_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal drain|maint|ready NAME... [flags]\n"
    "       shoal drain|maint|ready --backend BACKEND --tag NAME=VALUE [flags]\n\n"
    "Sets the admin state of a task's server in every HAProxy.\n"
    "  drain   It gets no new requests, except from clients that a cookie or a stick table binds to it.\n"
    "  maint   It gets no new requests at all.\n"
    "  ready   It returns into rotation. This also ends an ejection.\n\n"
    "Examples:\n"
    "  shoal maint web-1 --wait\n"
    "  shoal ready web-1\n"
    "  shoal drain --backend web --tag version=v1 --stop\n\n"
    "Flags:\n"
    "  --stop                    With drain or maint: drain and stop the task, as SIGTERM does.\n"
    "                            `shoal ready` cannot undo this.\n"
    "  --tag NAME=VALUE          Select the tasks that have this tag now. Repeatable: all must match.\n"
    "  --backend BACKEND         Only tasks of this backend. Without it, a tag reaches every service.\n"
    "  --wait                    Wait until no request is in flight; with --stop, until the tasks have\n"
    "                            exited; for ready, until they serve in every HAProxy.\n"
    "  --timeout TIME            Timeout for --wait. Default: 2m\n\n";

inline constexpr std::string_view kDetails =
    "Choosing tasks:\n"
    "  NAME is a task's exact node name, or its server's name in HAProxy (SERVER or BACKEND/SERVER).\n"
    "  If one NAME is unknown, nothing is changed. The command works on any member. With etcd alone,\n"
    "  run it on the task's host or in its container, with the task's node name.\n"
    "  -y, --yes                 Do not ask. At a terminal, drain and maint ask before they empty a\n"
    "                            backend, or reach several by a tag.\n\n"
    "How long the state lasts:\n"
    "  The task stores the state until it exits, so sidecars and HAProxies that start later apply it\n"
    "  too. `shoal members` shows it as the tag `wish`. A state that was set on HAProxy's socket must\n"
    "  be undone there.\n\n";

inline constexpr std::string_view kUsage = "shoal drain|ready|maint NAME... [--stop] [--wait]";

using Options = cli::SteerOptions;

inline constexpr std::array kTakeOutFlags = {
    cli::switch_flag<&Options::stop>("--stop"),
    cli::value_flag<&Options::tags, cli::read_tag_choice>("--tag"),
    cli::value_flag<&Options::backend, cli::read_one_backend>("--backend"),
    cli::switch_flag<&Options::waits>("--wait"),
    cli::value_flag<&Options::timeout, cli::read_up_to_a_day>("--timeout"),
    cli::switch_flag<&Options::says_yes>("--yes"),
    cli::switch_flag<&Options::says_yes>("-y"),
};

inline constexpr std::array kReadyFlags = {
    cli::value_flag<&Options::tags, cli::read_tag_choice>("--tag"),
    cli::value_flag<&Options::backend, cli::read_one_backend>("--backend"),
    cli::switch_flag<&Options::waits>("--wait"),
    cli::value_flag<&Options::timeout, cli::read_up_to_a_day>("--timeout"),
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  const std::vector<std::string>& words = invocation.operands;
  if (words.empty() && options.tags.empty())
    return "an argument is missing; name a task, or write --tag NAME=VALUE --backend BACKEND";
  if (!words.empty() && !options.tags.empty()) return "write names or --tag, not both";
  if (std::find(words.begin(), words.end(), "") != words.end()) return "an empty argument; name a task";
  if (options.timeout > Duration{} && !options.waits) return "--timeout requires --wait";
  options.names = words;
  options.wish = invocation.command->name;
  return {};
}

inline cli::Outcome ask(const Options& options, const ControlClient& client) {
  return run_steer(options, client.format, client.loaded);
}

inline constexpr cli::Command kDrain{
    .name = "drain",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kMembersAndSidecars,
    .overview =
        "  shoal drain|maint NAME... [--stop]    Take tasks out of rotation in every HAProxy; --stop: then stop "
        "them.\n",
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "take tasks out of rotation gracefully", .operands = cli::Completion::Offer::kMembers},
    .usage = kUsage,
    .flags = kTakeOutFlags,
    .operands = {.max = cli::Operands::kMany, .read = cli::operands_by<read_operands>},
    .run = asks<ask>,
};

inline constexpr cli::Command kMaint{
    .name = "maint",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kMembersAndSidecars,
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "take tasks out of rotation", .operands = cli::Completion::Offer::kMembers},
    .usage = kUsage,
    .flags = kTakeOutFlags,
    .operands = {.max = cli::Operands::kMany, .read = cli::operands_by<read_operands>},
    .run = asks<ask>,
};

inline constexpr cli::Command kReady{
    .name = "ready",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kMembersAndSidecars,
    .overview = "  shoal ready NAME...                   Put them back into rotation.\n",
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "put tasks back into rotation", .operands = cli::Completion::Offer::kMembers},
    .usage = kUsage,
    .flags = kReadyFlags,
    .operands = {.max = cli::Operands::kMany, .read = cli::operands_by<read_operands>},
    .run = asks<ask>,
};

}  // namespace shoal::app::steer_command
