// `shoal members` lists the members of the cluster.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "app/command_context.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "cli/show/control_answer.h"
#include "config/text.h"

namespace shoal::app::members_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal members [NAME] [--role ROLE] [--status STATUS] [--tag NAME=VALUE] [-o json]\n\n"
    "Lists the cluster members that match all filters, with their address, status and tags.\n"
    "`*` is a wildcard in NAME and VALUE.\n\n"
    "Examples:\n"
    "  shoal members\n"
    "  shoal members --role task --tag version=2\n\n"
    "Flags:\n"
    "  --role ROLE               Only tasks, or only sidecars. A proxy has the role sidecar.\n"
    "  --status STATUS           Only members that are alive, leaving, left or failed.\n"
    "  --tag NAME=VALUE          Only members with this tag. Repeatable: all must match.\n\n";

using Options = cli::MemberFilter;

inline std::string read_status(const std::string& value, Options& options) {
  const std::vector<std::string_view> statuses = {"alive", "leaving", "left", "failed"};
  options.status = value;
  if (std::find(statuses.begin(), statuses.end(), value) != statuses.end()) return {};
  return " is not one of alive, leaving, left, failed" + config::did_you_mean(config::nearest(value, statuses));
}

inline constexpr std::array kFlags = {
    cli::value_flag<&Options::role, cli::read_text>("--role"),
    cli::value_flag<read_status>("--status"),
    cli::value_flag<&Options::tags, cli::read_tag_filter>("--tag"),
};

inline cli::Outcome ask(const Options& options, Client& client) {
  return client.tell({"/v1/members"}, [&options](const cli::ControlReply& reply, cli::Format format) {
    return cli::tell_members(reply, format, options);
  });
}

inline constexpr cli::Command kCommand{
    .name = "members",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kMemberList,
    .overview = "  shoal members                         List the members of the cluster.\n",
    .help = kHelp,
    .completion = {.summary = "list the cluster members", .operands = cli::Completion::Offer::kMembers},
    .usage = "shoal members [NAME] [--role ROLE] [--status STATUS] [--tag NAME=VALUE]",
    .flags = kFlags,
    .operands = {.max = 1, .read = cli::first_operand<&Options::name>},
    .run = asks<ask>,
};

}  // namespace shoal::app::members_command
