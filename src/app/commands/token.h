// `shoal token` makes, lists and revokes tokens.
#pragma once

#include <unistd.h>

#include <array>
#include <string>
#include <string_view>

#include "admin/tokens.h"
#include "app/cli/client/system_host.h"
#include "app/cli/output.h"
#include "app/cli/token_driver.h"
#include "app/command_context.h"
#include "app/commands/keys.h"
#include "base/duration.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "cli/show/token_text.h"
#include "config/text.h"
#include "config/values.h"
#include "route/route.h"

namespace shoal::app::token_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal token [--route ROUTE]... [--backend NAME]... [--operator] [-o json]\n"
    "       shoal token list\n"
    "       shoal token revoke ID|TOKEN\n\n"
    "Prints a token for a proxy or sidecar that has --require-token. With the token in SHOAL_TOKEN, a\n"
    "task can join from any machine, and can serve only the token's routes and backends.\n\n"
    "Examples:\n"
    "  shoal token --route app.example.com\n"
    "  shoal token --operator --backend web --expires 90d\n"
    "  shoal token list\n"
    "  shoal token revoke 3f9a1c07b2e4   # Its tasks leave rotation at once.\n\n"
    "Flags:\n"
    "  --route ROUTE             Allow this route. A longer path needs its own --route. Repeatable.\n"
    "  --backend NAME            Allow this backend, instead of the one named after a route. Repeatable.\n"
    "  --operator                Make a token for commands such as deploy and drain, instead of a task's.\n"
    "  --expires TIME            Refuse new tasks and commands after this time, such as 12h or 90d.\n"
    "  --seed HOST[:PORT]        Join through this address, instead of the proxies' own. Repeatable.\n"
    "  --name TEXT               Show this text in the list.\n\n";

struct Options {
  enum class Action : std::uint8_t { kMake, kList, kRevoke };
  Action action = Action::kMake;
  admin::TokenRequest request;
  std::string subject;  // This is what to revoke. "-" stands for the first line of stdin.
};

/// A flag's error is printed right after its value.
inline std::string after_value(const std::string& wrong) { return wrong.empty() ? "" : " " + wrong; }

inline std::string read_route(const std::string& value, Options& options) {
  return after_value(route::parse_route(value, options.request.routes.emplace_back()));
}

inline std::string read_backend(const std::string& value, Options& options) {
  options.request.backends.push_back(value);
  return after_value(config::check_pool_name(value));
}

inline std::string read_lifetime(const std::string& value, Options& options) {
  const Duration lifetime = duration_from_text(value).value_or(Duration{});
  options.request.lifetime_seconds = std::chrono::duration_cast<std::chrono::seconds>(lifetime).count();
  return lifetime >= 1s ? "" : " is not a time of at least a second; write it as 30m, 12h or 90d";
}

inline std::string read_seed(const std::string& value, Options& options) {
  config::Seed seed;
  const std::string wrong = config::read_seed(value, seed);
  options.request.seeds.push_back(seed.text);
  return after_value(wrong);
}

inline std::string read_name(const std::string& value, Options& options) {
  return cli::read_text(value, options.request.name);
}

inline std::string set_operator(const std::string& /*value*/, std::any& options) {
  cli::options_in<Options>(options).request.is_operator = true;
  return {};
}

inline constexpr std::array kFlags = {
    cli::value_flag<read_route>("--route"),       cli::value_flag<read_backend>("--backend"),
    cli::Flag{"--operator", false, set_operator}, cli::value_flag<read_lifetime>("--expires"),
    cli::value_flag<read_seed>("--seed"),         cli::value_flag<read_name>("--name"),
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  const std::vector<std::string>& words = invocation.operands;
  const admin::TokenRequest& request = options.request;
  if (words.empty()) {
    if (request.is_operator && !request.routes.empty()) {
      return "an operator's token has no routes; limit it with --backend, whose name `shoal routes` shows";
    }
    const bool is_empty = !request.is_operator && request.routes.empty() && request.backends.empty();
    return is_empty ? "say what the token is for, with --route ROUTE, --backend NAME or --operator" : "";
  }
  if (to_json(request) != to_json(admin::TokenRequest{})) return "list and revoke take none of a new token's flags";
  options.action = words[0] == "list" ? Options::Action::kList : Options::Action::kRevoke;
  options.subject = words.back();
  if (words.size() == (words[0] == "list" ? 1 : 2) && (words[0] == "list" || words[0] == "revoke")) return {};
  return "write shoal token --route ROUTE, shoal token list, or shoal token revoke ID";
}

inline cli::Outcome ask(const Options& options, Client& client) {
  if (options.action == Options::Action::kList) return client.tell({"/v1/tokens"}, cli::tell_token_list);
  return revoke_token(options.subject == "-" ? keys_command::read_line(STDIN_FILENO) : options.subject, client);
}

inline int run(const Options& options, CommandContext& context) {
  if (options.action != Options::Action::kMake) return asks<ask>(context);
  // A new token never travels by gossip, so this command does not go through the cluster.
  const config::Loaded loaded = context.load_settings();
  if (!loaded.errors.empty()) return fail_with(loaded);
  SystemHost host;
  Client client(host, loaded, context.format());
  return print_outcome(make_token(options.request, client));
}

inline constexpr cli::Command kCommand{
    .name = "token",
    .scope = cli::Scope::kCluster,
    .overview = "  shoal token [list|revoke]             Make, list or revoke the tokens of tasks and operators.\n",
    .help = kHelp,
    .completion = {.summary = "make, list or revoke tokens"},
    .usage = "shoal token [list | revoke ID]",
    .flags = kFlags,
    .operands = {.max = 2, .read = cli::operands_by<read_operands>},
    .run = runs<run>,
};

}  // namespace shoal::app::token_command
