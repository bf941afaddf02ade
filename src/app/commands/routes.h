// `shoal routes` lists a proxy's routes, looks up a URL, or removes a route.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "app/cli/routes_driver.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "config/text.h"
#include "route/route.h"

namespace shoal::app::routes_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal routes [URL] [-o json]\n"
    "       shoal routes --remove ROUTE\n\n"
    "Lists the routes of the proxy on this host, with their backends, tasks, certificates and options.\n"
    "With a URL, shows the route that it takes, and exits 1 if there is none. With --join, it asks all\n"
    "proxies.\n\n"
    "Examples:\n"
    "  shoal routes\n"
    "  shoal routes app.example.com/api/users\n"
    "  shoal routes --remove old.example.com\n"
    "  shoal routes --remove 'app.example.com[x-canary:yes]'\n\n"
    "Flags:\n"
    "  --remove                  Remove a route that no task claims any more, from all proxies. Its\n"
    "                            requests then go to the next shorter route.\n\n";

inline constexpr std::string_view kDetails =
    "States of a route:\n"
    "  active                    A healthy task, or a backend of your own, gets its requests.\n"
    "  held                      Only stopping or failing tasks get its requests.\n"
    "  unavailable               It has tasks, but none is in rotation. `shoal explain URL` says why.\n"
    "  empty                     It has no task.\n"
    "  maintenance               Its requests get a page with 503, until `shoal ready --backend BACKEND`.\n"
    "  adding, removing          HAProxy does not have the change yet.\n\n";

using Options = cli::RoutesOptions;

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::removes>("--remove"),
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  const std::vector<std::string>& words = invocation.operands;
  if (words.empty()) return options.removes ? "--remove needs a route; write shoal routes --remove HOST[/PATH]" : "";
  options.subject = words[0];
  if (!options.removes) return {};
  const std::string wrong = route::parse_route(words[0], options.subject);
  return wrong.empty() ? wrong : config::in_quotes(words[0]) + " " + wrong;
}

inline cli::Outcome ask(const Options& options, Client& client) { return run_routes(options, client); }

inline constexpr cli::Command kCommand{
    .name = "routes",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview = "  shoal routes [URL]                    Show a proxy's routes, or where a URL goes.\n",
    .help = kHelp,
    .details = kDetails,
    .completion = {.summary = "show the routes, or where a URL goes"},
    .usage = "shoal routes [URL | --remove ROUTE]",
    .flags = kFlags,
    .operands = {.max = 1, .read = cli::operands_by<read_operands>},
    .run = asks<ask>,
};

}  // namespace shoal::app::routes_command
