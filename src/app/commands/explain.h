// `shoal explain` shows why a task's server is in its state, and what has happened to it.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "admin/api.h"
#include "admin/status.h"
#include "app/cli/control_exchange.h"
#include "app/cli/routes_driver.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/explanation.h"

namespace shoal::app::explain_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal explain NAME [-o json]\n\n"
    "Shows the state of a task's server, the reason for it, and its recent events, oldest first. NAME is the\n"
    "task's node name, its server name in HAProxy, or ADDRESS:PORT. A sidecar has the events of all tasks.\n\n";

struct Options {
  std::string name;
};

/// Returns why the task is not ready, if it is the shoal at `socket`. It knows that better than any sidecar.
inline std::string own_trouble(const std::string& socket, const std::string& name) {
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
  found.why.text = own_trouble(choice.socket, options.name);
  if (found.servers.empty() && found.why.text.empty()) found.why = ask_why_no_server(choice.socket, options.name);
  if (found.is_empty()) return cli::nothing_to_explain(options.name, all);
  return cli::tell_explanation(std::move(found), {routes_at(choice.socket)}, client.format);
}

inline constexpr cli::Command kCommand{
    .name = "explain",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview = "  shoal explain NAME                    Show why a task's server is in its state, and its history.\n",
    .help = kHelp,
    .completion = {.summary = "show why a server is in its state",
                   .operands = cli::Completion::Offer::kMembers,
                   .omitted_flags = "--join"},
    .usage = "shoal explain NAME",
    .operands = {.min = 1, .max = 1, .read = cli::first_operand<&Options::name>},
    .run = asks<ask>,
};

}  // namespace shoal::app::explain_command
