// `shoal wait` waits until tasks serve, or are gone, in every HAProxy.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/cli/client/client.h"
#include "app/cli/wait_driver.h"
#include "app/command_context.h"
#include "base/json.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "config/exit_codes.h"

namespace shoal::app::wait_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal wait [flags] --serving N|--gone\n\n"
    "Waits until a condition holds at all running sidecars. On timeout, it prints what is missing and\n"
    "exits with 1.\n\n"
    "Examples:\n"
    "  shoal wait --backend web --serving 2\n"
    "  shoal wait --backend web --tag version=v1 --gone\n\n"
    "Flags:\n"
    "  --backend BACKEND         Only tasks of this backend.\n"
    "  --tag NAME=VALUE          Only tasks with this tag; * is a wildcard. Repeatable: all must match.\n"
    "  --serving N               At least N of them serve, or are on standby, in every HAProxy.\n"
    "  --gone                    None of them is in rotation, on standby, or has a request.\n"
    "  --timeout TIME            Default: 2m\n\n";

struct Options {
  std::string backend;
  std::vector<std::string> tags;
  std::uint32_t serving = 0;
  bool gone = false;
  Duration timeout{};  // This is zero unless --timeout was given.
};

inline std::string read_serving(const std::string& value, Options& options) {
  return cli::read_whole_number(value, 1, 1000000, options.serving) ? ""
                                                                    : ": write 1 to 1000000; for none, write --gone";
}

inline constexpr std::array kFlags = {
    cli::value_flag<&Options::backend, cli::read_one_backend>("--backend"),
    cli::value_flag<&Options::tags, cli::read_tag_choice>("--tag"),
    cli::value_flag<read_serving>("--serving"),
    cli::switch_flag<&Options::gone>("--gone"),
    cli::value_flag<&Options::timeout, cli::read_up_to_a_day>("--timeout"),
};

inline std::string check_goal(const cli::Invocation& /*invocation*/, Options& options) {
  if (options.gone == (options.serving > 0)) return "shoal wait needs either --serving N or --gone";
  return {};
}

/// Works like Client::connect(), but gives shoals that were started together more time to form one cluster.
inline std::optional<cli::Outcome> connect_patiently(Client& client, Duration timeout) {
  constexpr Duration kClusterFormsWithin = 15s;
  const Duration limit = timeout > Duration{} ? std::min(timeout, kClusterFormsWithin) : kClusterFormsWithin;
  std::optional<cli::Outcome> failure;
  static_cast<void>(client.poll({limit, 200ms, 200ms}, [&] {
    failure = client.connect();
    return !failure || failure->exit_code != config::kExitUsage;
  }));
  return failure;
}

inline cli::Outcome ask(const Options& options, Client& client) {
  const Instant began_at = client.host.now();
  if (auto failure = connect_patiently(client, options.timeout)) return *failure;
  // The time that connecting took counts towards --timeout, in whole seconds.
  const Duration spent = std::chrono::floor<std::chrono::seconds>(client.host.now() - began_at);
  const Duration left = options.timeout > Duration{} ? std::max<Duration>(options.timeout - spent, 1ms) : Duration{};
  const cli::WaitGoal goal{options.gone ? cli::WaitGoal::Kind::kGone : cli::WaitGoal::Kind::kServing,
                           options.serving,
                           options.backend,
                           options.tags,
                           {}};
  cli::Outcome out;
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  wait_for_goal(client, left, goal, json, out);
  json.end_object();
  if (client.format.json) out.out = text + "\n";
  return out;
}

inline constexpr cli::Command kCommand{
    .name = "wait",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview = "  shoal wait --serving N|--gone         Wait until tasks serve, or are gone, in every HAProxy.\n",
    .help = kHelp,
    .completion = {.summary = "wait until tasks serve, or are gone"},
    .usage = "shoal wait [--backend BACKEND] [--tag NAME=VALUE] --serving N|--gone",
    .flags = kFlags,
    .operands = {.read = cli::operands_by<check_goal>},
    .run = asks<ask>,
};

}  // namespace shoal::app::wait_command
