// `shoal explain` shows the reason for the state of a task's server, or how a proxy would handle a URL.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "admin/api.h"
#include "admin/status.h"
#include "app/cli/client/client.h"
#include "app/cli/service_view.h"
#include "app/cli/url_driver.h"
#include "app/command_context.h"
#include "base/safe_text.h"
#include "cli/command.h"
#include "cli/explain/explanation.h"
#include "cli/tasks/task_names.h"

namespace shoal::app::explain_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal explain NAME|URL [-o json]\n\n"
    "For a task, shows the state of its server, the reason for it, and its recent events. For a host or\n"
    "URL, shows the route and the tasks that it reaches, or why it gets 404 or 503, with the fix. For\n"
    "these and for a service, shows whether the service is well.\n\n"
    "Examples:\n"
    "  shoal explain web-1\n"
    "  shoal explain app.example.com\n"
    "  shoal explain https://app.example.com/api/users\n\n";

inline constexpr std::string_view kDetails =
    "Names and URLs:\n"
    "  NAME is a task's node name, its unit's, its server's in HAProxy, ADDRESS:PORT, or a backend. A sidecar\n"
    "  has the events of all tasks. If a task is named like a host, write http:// before the host.\n"
    "  The command exits 1 if nothing has the name and no route matches it. The default route counts\n"
    "  only for a URL with a scheme. No request is sent.\n\n";

struct Options {
  std::string name;
};

/// If the shoal at `socket` is the task `name`, returns the task's explanation of why it is not ready, which is more
/// precise than a sidecar's. Returns an empty string for any other shoal, or if the task is ready.
inline std::string own_unready_reason(Client& client, const std::string& name) {
  auto status = client.ask<admin::Status>(request::kStatus);
  return status.ok() && status->task && status->name == name && !status->ready.healthy ? status->ready.reason : "";
}

inline cli::Outcome ask(const Options& options, Client& client) {
  if (auto failure = client.connect()) return *failure;
  Result<ServiceView> view = ask_service_view(client);
  if (!view.ok()) return cli::failed(view.error());
  const auto told = client.ask<cli::ShownEvents>(request::kEvents);
  if (!told.ok()) return cli::failed(told.error());
  cli::Explanation found = cli::explanation_of(options.name, view->servers, told.value().events);
  found.why.text = own_unready_reason(client, options.name);
  const admin::Service* const service = view->services.find(options.name);
  if (found.servers.empty() && found.why.text.empty()) {
    const auto listed = client.ask<std::vector<admin::Member>>(request::kMembers);
    const std::vector<admin::Member> members = listed.ok() ? listed.value() : std::vector<admin::Member>();
    const cli::ResolvedTask task = cli::resolve_member(options.name, members, {});
    if (task.http_status == 409 && service == nullptr) return cli::failed(cli::kExitFailed, plain_text(task.error));
    if (!task.node.empty() && task.node != options.name) {  // The name is that of a unit.
      found = cli::explanation_of(task.node, view->servers, told.value().events);
      found.why.text = own_unready_reason(client, task.node);
    }
    if (found.servers.empty() && found.why.text.empty()) found.why = cli::why_no_server(found.name, members);
  }
  if (found.is_empty() || (found.servers.empty() && service != nullptr && found.name != options.name)) {
    // A backend is often named after its host, and the explanation of a host has the verdict too.
    if (service == nullptr || options.name.find('.') != std::string::npos) {
      cli::Outcome of_url = explain_url(options.name, client, view.value());
      if (service == nullptr || !of_url.out.empty()) return of_url;
    }
    return cli::tell_service(*service, view->servers, client.format);
  }
  found.services = view->services;
  const auto routes = client.ask<admin::RouteList>(request::kRoutes);
  return cli::tell_explanation(std::move(found), routes.ok() ? routes.value() : admin::RouteList(), client.format);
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
