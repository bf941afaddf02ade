// `shoal force-leave` changes a member's status from "failed" to "left", and gives up on the HAProxy of an
// absent sidecar.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "admin/api.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/show/control_answer.h"

namespace shoal::app::force_leave_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal force-leave NAME [--prune]\n\n"
    "Marks the failed member NAME as left. A member that is alive stays.\n"
    "If NAME is an absent sidecar or proxy, commands stop waiting for its HAProxy.\n\n"
    "Examples:\n"
    "  shoal force-leave web-1\n\n"
    "Flags:\n"
    "  --prune                   Also remove it from all member lists.\n\n";

struct Options {
  std::string name;
  bool prune = false;
};

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::prune>("--prune"),
};

inline cli::Outcome ask(const Options& options, Client& client) {
  const admin::ForceLeaveRequest request{options.name, options.prune};
  return client.tell({"/v1/force-leave"}, cli::tell_done, to_json(request));
}

inline constexpr cli::Command kCommand{
    .name = "force-leave",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview = "  shoal force-leave NAME                Mark a failed member as left.\n",
    .help = kHelp,
    .completion = {.summary = "mark a failed member as left",
                   .operands = cli::Completion::Offer::kMembers,
                   .omitted_flags = "--join"},
    .usage = "shoal force-leave NAME [--prune]",
    .flags = kFlags,
    .operands = {.min = 1, .max = 1, .read = cli::first_operand<&Options::name>},
    .run = asks<ask>,
};

}  // namespace shoal::app::force_leave_command
