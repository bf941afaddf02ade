// `shoal share` shows or changes how a backend's requests are shared among tasks with different tags.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "app/cli/share_driver.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "share/rule.h"

namespace shoal::app::share_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal share [BACKEND]\n"
    "       shoal share BACKEND TAG=VALUE SHARE [TAG=VALUE SHARE]... [flags]\n"
    "       shoal share BACKEND [TAG=VALUE] --clear\n\n"
    "Gives the tasks with a tag a share of the backend's requests, 0% to 100%; the others get the rest.\n"
    "Shares that you do not name stay. The command returns when every sidecar has applied the change.\n\n"
    "Examples:\n"
    "  shoal share web version=v2 5%                   # Start a canary.\n"
    "  shoal share web                                 # Show the wanted, possible and measured shares.\n"
    "  shoal share web version=v2 0% --move-clients    # Roll back.\n\n"
    "Flags:\n"
    "  --move-clients            Clients with a cookie leave the servers at 0%, too.\n"
    "  --clear                   Remove that share, or the whole rule.\n"
    "  --timeout TIME            How long to wait for the sidecars. Default: 10s\n\n";

using Options = cli::ShareOptions;

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::clear>("--clear"),
    cli::switch_flag<&Options::moves_clients>("--move-clients"),
    cli::value_flag<&Options::timeout, cli::read_up_to_a_day>("--timeout"),
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  const std::vector<std::string>& words = invocation.operands;
  if (options.moves_clients && (options.clear || words.size() < 2)) {
    return "--move-clients requires a share, as in shoal share web version=v2 0% --move-clients";
  }
  if (words.empty()) return options.clear ? "--clear needs a backend; write shoal share BACKEND --clear" : "";
  if (std::string wrong = cli::read_backend_operand(words[0], options.backend); !wrong.empty() || words.size() == 1)
    return wrong;
  if (options.clear) {
    if (words.size() > 2) return "--clear takes no share; write shoal share BACKEND [TAG=VALUE] --clear";
    options.rule.shares.push_back(share::Share());
    return share::parse_tag(words[1], options.rule.shares[0]);
  }
  std::string text;
  for (const std::string& word : std::span(words).subspan(1)) text.append(word).append(" ");
  if (std::string wrong = share::parse_rule(text, options.rule); !wrong.empty()) return wrong;
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (i + 1 == words.size() || words[i + 1] != "%") cli::note_fraction(words[i], options.notes);
  }
  if (options.rule.empty()) return "an empty argument; write shoal share BACKEND TAG=VALUE SHARE";
  options.rule.moves_clients = options.rule.moves_clients || options.moves_clients;
  share::Rule alone;
  return share::change_rule(alone, options.rule);
}

inline int run(const Options& options, CommandContext& context) {
  const auto ask = [&options](Client& client) { return run_share(options, client.format.json, client); };
  return context.with_client(ask, options.notes);
}

inline constexpr cli::Command kCommand{
    .name = "share",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview =
        "  shoal share [BACKEND [TAG SHARE]...]  Give the tasks with a tag a share of a backend's requests; or show "
        "it.\n",
    .help = kHelp,
    .completion = {.summary = "give tasks with a tag a share of the requests"},
    .usage = "shoal share [BACKEND [TAG=VALUE SHARE]...] [--clear]",
    .flags = kFlags,
    .operands = {.max = cli::Operands::kMany, .read = cli::operands_by<read_operands>},
    .run = runs<run>,
};

}  // namespace shoal::app::share_command
