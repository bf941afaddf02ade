// `shoal explain` shows the reason for the state of a task's server, or how a proxy would handle a URL.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "admin/api.h"
#include "admin/status.h"
#include "app/cli/control_exchange.h"
#include "app/cli/routes_driver.h"
#include "app/cli/url_driver.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/explain/explanation.h"

namespace shoal::app::explain_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal explain NAME|URL [-o json]\n\n"
    "For a task, shows the state of its server, the reason for it, and its recent events. For a host or\n"
    "URL, shows the route and the tasks that it reaches, or why it gets 404 or 503, with the fix.\n\n"
    "Examples:\n"
    "  shoal explain web-1\n"
    "  shoal explain app.example.com\n"
    "  shoal explain https://app.example.com/api/users\n\n";

inline constexpr std::string_view kDetails =
    "Names and URLs:\n"
    "  NAME is a task's node name, its server name in HAProxy, or ADDRESS:PORT. A sidecar has the events\n"
    "  of all tasks. If a task is named like a host, write http:// before the host.\n"
    "  The command exits 1 if no task has the name and no route matches it. The default route counts\n"
    "  only for a URL with a scheme. No request is sent.\n\n";

struct Options {
  std::string name;
};

/// If the shoal at `socket` is the task `name`, returns the task's explanation of why it is not ready, which is more
/// precise than a sidecar's. Returns an empty string for any other shoal, or if the task is ready.
inline std::string own_unready_reason(const std::string& socket, const std::string& name) {
  const auto body = ask_for(socket, "/v1/status");
  admin::Status status;
  if (!body.ok() || !admin::from_json(body.value(), status)) return {};
  return status.task && status.name == name && !status.ready.healthy ? status.ready.reason : "";
}

inline cli::TaskReason ask_why_no_server(const std::string& socket, const std::string& name) {
  const auto body = ask_for(socket, "/v1/members");
  std::vector<admin::Member> members;
  if (!body.ok() || !admin::from_json(body.value(), members)) return {};
  return cli::why_no_server(name, members);
}

inline cli::Outcome ask(const Options& options, const ControlClient& client) {
  const ControlChoice choice = choose_control_socket(client.loaded, true);
  if (choice.failure) return *choice.failure;
  const auto servers = ask_for(choice.socket, "/v1/servers");
  if (!servers.ok()) return no_answer(servers.error());
  const auto events = ask_for(choice.socket, "/v1/events");
  if (!events.ok()) return no_answer(events.error());
  std::vector<admin::Server> all;
  cli::ShownEvents told;
  if (!admin::from_json(servers.value(), all) || !from_json(events.value(), told))
    return no_answer({0, cli::kNoShoalAnswers});
  cli::Explanation found = cli::explanation_of(options.name, all, told.events);
  found.why.text = own_unready_reason(choice.socket, options.name);
  if (found.servers.empty() && found.why.text.empty()) found.why = ask_why_no_server(choice.socket, options.name);
  if (found.is_empty()) return explain_url(options.name, client, choice.socket, all);
  return cli::tell_explanation(std::move(found), {routes_at(choice.socket)}, client.format);
}

inline constexpr cli::Command kCommand{
    .name = "explain",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview =
        "  shoal explain NAME|URL                Show why a task is in its state, or why a URL gets 404 or 503.\n",
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "show why a server is in its state, or why a URL fails",
                   .operands = cli::Completion::Offer::kMembers,
                   .omitted_flags = "--join"},
    .usage = "shoal explain NAME|URL",
    .operands = {.min = 1, .max = 1, .read = cli::first_operand<&Options::name>},
    .run = asks<ask>,
};

}  // namespace shoal::app::explain_command
