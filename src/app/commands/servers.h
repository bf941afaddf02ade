// `shoal servers` lists the servers that shoal manages.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "app/cli/client/client.h"
#include "app/cli/service_view.h"
#include "app/cli/watch_driver.h"
#include "app/command_context.h"
#include "cli/client/member_views.h"
#include "cli/command.h"
#include "cli/control_text.h"
#include "cli/flag_values.h"
#include "cli/show/control_answer.h"
#include "cli/tasks/task_choice.h"

namespace shoal::app::servers_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal servers [NAME] [--tag NAME=VALUE] [--watch] [-o json]\n\n"
    "Lists the servers that shoal manages, with their state, their traffic, and why they are out of\n"
    "rotation. Works on any member. NAME filters by task, backend, address or state; `*` is a wildcard.\n"
    "A second table lists the services that are not serving, with the reason.\n\n"
    "Examples:\n"
    "  shoal servers\n"
    "  shoal servers web --watch   # Follow the backend web.\n\n"
    "Flags:\n"
    "  --tag NAME=VALUE          Only tasks with this tag. Repeatable: all must match.\n"
    "  --watch                   Refresh every two seconds, until Ctrl-C.\n\n";

inline constexpr std::string_view kDetails =
    "States:\n"
    "  serving   in rotation; `serving 1/2`: in one of two HAProxies\n"
    "  standby   healthy, but its share is 0% (shoal share)\n"
    "  held      kept in rotation although its task seems to be gone (haproxy.removal_floor)\n"
    "  waiting   not in rotation yet; shoal keeps trying\n"
    "  ejected   temporarily out, because it fails requests (haproxy.eject)\n"
    "  refused   cannot enter rotation until the cause is fixed\n"
    "  draining  out of rotation, with requests in flight\n"
    "  out       taken out by an operator, or its worker is not ready\n"
    "  gone      its task has exited; will be deleted\n\n"
    "Columns:\n"
    "  NOW is the requests in flight, REQUESTS the total. REQ/S, ERRORS and RETRIES cover the last 10 to\n"
    "  20 s. TIME is HAProxy's average response time. WEIGHT is the task's own, before shares and zones.\n"
    "  A sidecar counts its own HAProxies. Elsewhere, and with --join, the counts are those of all.\n\n";

struct Options {
  std::string pattern;
  std::vector<std::string> tags;
  bool watches = false;
};

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::watches>("--watch"),
    cli::value_flag<&Options::tags, cli::read_tag_filter>("--tag"),
};

inline bool is_task_without_gossip(Client& client) {
  const std::vector<admin::Member> members = client.members();
  return cli::is_without_gossip(members) && members[0].role() == MemberRole::kTask;
}

inline cli::Outcome show_once(const Options& options, Client& client) {
  if (auto failure = client.connect()) return *failure;
  Result<ServiceView> view = ask_service_view(client);
  if (!view.ok()) return cli::failed(view.error());
  cli::Outcome out =
      cli::tell_servers(view->servers, view->services.services, client.format, options.pattern, options.tags);
  out.errors = view->warnings;
  const bool has_no_rows = !client.format.json && std::count(out.out.begin(), out.out.end(), '\n') == 1;
  if (has_no_rows && is_task_without_gossip(client)) out.errors.emplace_back(cli::kServersAreElsewhere);
  return out;
}

inline cli::Outcome ask(const Options& options, Client& client) {
  const auto show = [&options](Client& each) { return show_once(options, each); };
  return options.watches ? print_repeatedly(client, show) : show(client);
}

inline constexpr cli::Command kCommand{
    .name = "servers",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview = "  shoal servers [NAME] [--watch]        Show every server, its state, and why it does not serve.\n",
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "show every server, and why it does not serve",
                   .operands = cli::Completion::Offer::kMembers},
    .usage = "shoal servers [NAME] [--tag NAME=VALUE] [--watch]",
    .flags = kFlags,
    .operands = {.max = 1, .read = cli::first_operand<&Options::pattern>},
    .run = asks<ask>,
};

}  // namespace shoal::app::servers_command
