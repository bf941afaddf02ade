// `shoal drain` and `shoal maint` take tasks out of rotation, and `shoal ready` puts them back. With only a
// backend, `shoal maint` and `shoal ready` begin and end the maintenance of that whole backend.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "admin/maintenance.h"
#include "app/cli/maintenance_driver.h"
#include "app/cli/steer_driver.h"
#include "app/command_context.h"
#include "base/safe_text.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "config/text.h"
#include "route/router.h"

namespace shoal::app::steer_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal drain|maint|ready NAME... [flags]\n"
    "       shoal drain|maint|ready --backend BACKEND --tag NAME=VALUE [flags]\n"
    "       shoal maint|ready --backend BACKEND [flags]\n\n"
    "Sets the admin state of a task's server in every HAProxy.\n"
    "  drain   It gets no new requests, except from clients that a cookie or a stick table binds to it.\n"
    "  maint   It gets no new requests at all.\n"
    "  ready   It returns into rotation. This also ends an ejection.\n"
    "With --backend alone, maint makes the proxies answer the whole service with a 503 page.\n\n"
    "Examples:\n"
    "  shoal maint web-1 --wait\n"
    "  shoal ready web-1\n"
    "  shoal maint --backend web --message 'Back at 14:00'\n"
    "  shoal drain --backend web --tag version=v1 --stop\n\n"
    "Flags:\n"
    "  --stop                    Drain and stop the task, as SIGTERM does. `shoal ready` cannot undo it.\n"
    "  --tag NAME=VALUE          Select the tasks that have this tag now. Repeatable: all must match.\n"
    "  --backend BACKEND         Only tasks of this backend. Without it, a tag reaches every service.\n"
    "  --wait                    Wait until no request is in flight; with --stop, until the tasks have\n"
    "                            exited; for ready, until they serve in every HAProxy.\n"
    "  --timeout TIME            Timeout for --wait. Default: 2m\n\n";

inline constexpr std::string_view kDetails =
    "Choosing tasks:\n"
    "  NAME is a task's exact node name, its unit's, or its server's in HAProxy ([BACKEND/]SERVER).\n"
    "  If one NAME is unknown, nothing is changed. The command works on any member. With etcd alone,\n"
    "  it reaches the tasks on this host or in this container, and names the others.\n"
    "  -y, --yes                 Do not ask. At a terminal, drain and maint ask before they empty a\n"
    "                            backend, or reach several by a tag.\n\n"
    "Maintenance of a whole backend:\n"
    "  The proxies keep it until `shoal ready --backend BACKEND`, also across restarts and for later\n"
    "  tasks. The tasks stay in rotation, so you can deploy meanwhile. The command fails if a sidecar\n"
    "  that cannot show the page keeps sending requests. For ready, --wait waits until a task serves.\n"
    "  --message TEXT            Show this line of plain text on the page.\n\n"
    "How long a task's state lasts:\n"
    "  The task stores the state until it exits, so sidecars and HAProxies that start later apply it\n"
    "  too. `shoal members` shows it as the tag `wish`. A state that was set on HAProxy's socket must\n"
    "  be undone there.\n\n";

inline constexpr std::string_view kUsage = "shoal drain|ready|maint NAME... [--stop] [--wait]";

using Options = cli::SteerOptions;

inline std::string read_message(const std::string& value, Options& options) {
  if (plain_text(value) != value) return ": write one line of UTF-8 text, without control characters";
  if (value.size() > admin::kMaintenanceMessageBytesMax) {
    return " is too long; write at most " + std::to_string(admin::kMaintenanceMessageBytesMax) +
           " bytes, or put a longer text into maintenance.html in the directory proxy.error_pages";
  }
  // The proxies store the message in an encoded form, which has a limit of its own.
  route::Router trial;
  trial.set_rules({.domains = {}, .fixed = {}, .default_backend = {}, .applies_options = true});
  if (const std::string wrong = trial.set_maintenance(0, "trial", value); !wrong.empty()) return ": " + wrong;
  options.message = trial.facts().maintenance_of("trial");
  return {};
}

inline constexpr std::array kTakeOutFlags = {
    cli::value_flag<read_message>("--message"),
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

inline std::string check_whole_backend(const Options& options) {
  if (options.backend.empty())
    return "an argument is missing; name a task, or write --tag NAME=VALUE --backend BACKEND";
  if (!route::is_backend_name(options.backend)) {
    return config::in_quotes(options.backend) + " is not a backend's name; `shoal routes` lists the backends";
  }
  if (options.wish != "drain" && !options.stop) return {};
  return std::string(options.stop ? "--stop" : "drain") +
         " needs names or --tag; --tag role=task selects all tasks of the backend, and `shoal maint --backend " +
         options.backend + "` answers its requests with a maintenance page";
}

inline std::string read_operands(cli::Invocation& invocation) {
  auto& options = cli::options_in<Options>(invocation.options);
  const std::vector<std::string>& words = invocation.operands;
  if (!words.empty() && !options.tags.empty()) return "write names or --tag, not both";
  if (std::find(words.begin(), words.end(), "") != words.end()) return "an empty argument; name a task";
  if (options.timeout > Duration{} && !options.waits) return "--timeout requires --wait";
  options.names = words;
  options.wish = invocation.command->name;
  if (options.message && (options.wish != "maint" || !options.is_for_whole_backend())) {
    return "--message is only for a whole service; write shoal maint --backend BACKEND --message TEXT";
  }
  if (!options.is_for_whole_backend()) return {};
  invocation.reach = cli::Reach::kSidecars;
  return check_whole_backend(options);
}

inline cli::Outcome ask(const Options& options, Client& client) {
  if (options.is_for_whole_backend()) return run_maintenance(options, client);
  return run_steer(options, client);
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
    .operands = {.max = cli::Operands::kMany, .read = read_operands},
    .run = asks<ask>,
};

inline constexpr cli::Command kMaint{
    .name = "maint",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kMembersAndSidecars,
    .overview = "  shoal maint --backend BACKEND         Answer a whole service's requests with a maintenance page.\n",
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "take tasks out of rotation", .operands = cli::Completion::Offer::kMembers},
    .usage = kUsage,
    .flags = kTakeOutFlags,
    .operands = {.max = cli::Operands::kMany, .read = read_operands},
    .run = asks<ask>,
};

inline constexpr cli::Command kReady{
    .name = "ready",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kMembersAndSidecars,
    .overview = "  shoal ready NAME...                   Put tasks back into rotation; --backend: end a maintenance.\n",
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "put tasks back into rotation", .operands = cli::Completion::Offer::kMembers},
    .usage = kUsage,
    .flags = kReadyFlags,
    .operands = {.max = cli::Operands::kMany, .read = read_operands},
    .run = asks<ask>,
};

}  // namespace shoal::app::steer_command
