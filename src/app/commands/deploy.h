// `shoal deploy` replaces a backend's tasks with those of a new version, or returns to the previous version.
#pragma once

#include <any>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "app/cli/deploy_driver.h"
#include "app/command_context.h"
#include "app/commands/rollout.h"
#include "cli/command.h"
#include "cli/flag_values.h"

namespace shoal::app::deploy_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal deploy BACKEND TAG=VALUE [flags] [-- COMMAND]\n"
    "       shoal deploy BACKEND --rollback\n\n"
    "Puts a new version on standby, runs the COMMAND that starts its tasks, switches to them once they\n"
    "are ready, and stops the old tasks. If the new tasks fail, the old version keeps serving.\n\n"
    "Examples:\n"
    "  shoal deploy web version=v2 -- shoal task --local --backend web --tag version=v2 -- ./server\n"
    "  shoal deploy web version=v2 --count 3 --steps 5,25,100 -- docker compose -p web-v2 up -d\n"
    "  shoal deploy web --rollback\n\n"
    "Flags:\n"
    "  --count N                 How many new tasks to wait for. Default: as many as serve now, or 1\n"
    "  --steps LIST              Switch in steps, in percent, and judge each as `shoal rollout` does.\n"
    "  --probation TIME          How long the new tasks must serve before the old ones stop. Default: 10s\n"
    "  --keep-old                Leave the old tasks on standby, so that --rollback can return to them.\n"
    "  --rollback                Return to the previous version, which must still be running.\n"
    "  --timeout TIME            How long the tasks may take to start, and to stop. Default: 5m\n\n";

inline constexpr std::string_view kDetails =
    "The command:\n"
    "  COMMAND must give its tasks the tag. It may return at once, or stay in the foreground. It gets\n"
    "  DEPLOY_BACKEND, DEPLOY_TAG, DEPLOY_VERSION and DEPLOY_COUNT, and no terminal. It is not run if\n"
    "  enough new tasks are running, so you can repeat a deployment that was interrupted. A new release\n"
    "  needs a new VALUE: shoal refuses another COMMAND for a version that is running.\n"
    "  Without COMMAND, shoal waits for tasks that you start in another way.\n\n"
    "With --steps (see `shoal rollout --help`):\n"
    "  --hold --min-requests --max-4xx-rise --max-3xx-rise --max-abort-rise --max-slowdown\n"
    "  --slow-above --max-crashes --check --check-timeout\n\n"
    "Rolling back:\n"
    "  --keep-clients            Clients with a cookie stay on the tasks that are rolled back.\n\n";

inline constexpr std::string_view kExitCodes =
    "Exit codes: 0 done; 1 the new version failed, or the deployment was refused, overruled or left\n"
    "unfinished; 64 usage; 69 shoal is not running, or became unreachable; 75 a step or the probation\n"
    "had no verdict, the version is untested with --keep-old, or shoal did not respond;\n"
    "78 bad settings; 128+n signal n arrived.\n";

using Options = cli::DeployOptions;

inline std::string read_count(const std::string& value, Options& options) {
  return cli::read_whole_number(value, 1, 1000000, options.count) ? "" : ": write 1 to 1000000";
}

inline std::string read_probation(const std::string& value, Options& options) {
  Duration& time = options.probation.emplace();
  return value == "0" || value == "0s" || cli::read_time(value, 1h, time) ? ""
                                                                          : ": write a time of up to 1h, such as 30s";
}

/// Parses a flag that this command inherits from `shoal rollout`, using that command's parser.
inline std::string read_rollout_flag(const cli::Flag& flag, const std::string& value, Options& options) {
  cli::RolloutOptions& shared = options;
  std::any storage = shared;
  std::string wrong = flag.read(value, storage);
  shared = cli::options_in<cli::RolloutOptions>(storage);
  if (flag.name == "--steps") options.has_steps = true;
  if (flag.name != "--timeout" && flag.name != "--keep-clients") options.has_judging_flag = true;
  return wrong;
}

template <std::size_t kIndex>
constexpr cli::Flag rollout_flag() {
  const auto read = [](const std::string& value, std::any& options) {
    return read_rollout_flag(rollout_command::kFlags[kIndex], value, cli::options_in<Options>(options));
  };
  return {rollout_command::kFlags[kIndex].name, rollout_command::kFlags[kIndex].takes_value, read};
}

template <std::size_t... kIndices>
constexpr auto all_flags(std::index_sequence<kIndices...> /*of_rollout*/) {
  return std::array{cli::value_flag<read_count>("--count"), cli::value_flag<read_probation>("--probation"),
                    cli::switch_flag<&Options::keeps_old>("--keep-old"),
                    cli::switch_flag<&Options::rolls_back>("--rollback"), rollout_flag<kIndices>()...};
}

inline constexpr auto kFlags = all_flags(std::make_index_sequence<rollout_command::kFlags.size()>());

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  options.command = invocation.program;
  const bool has_tag = invocation.operands.size() == 2;
  if (options.rolls_back) {
    if (has_tag || !options.command.empty() || options.count > 0 || options.has_judging_flag || options.keeps_old ||
        options.probation) {
      return "--rollback takes only a backend; write shoal deploy BACKEND --rollback";
    }
    return cli::read_backend_operand(invocation.operands[0], options.backend);
  }
  if (!has_tag)
    return "an argument is missing; write shoal deploy BACKEND TAG=VALUE, as in shoal deploy web version=v2";
  if (options.has_judging_flag && !options.has_steps) {
    return "the flags that judge the new tasks require --steps, as in --steps 5,25,100";
  }
  if (options.steps.back() != share::kWhole) options.steps.push_back(share::kWhole);
  return rollout_command::read_operands(invocation, options);
}

inline int run(const Options& options, CommandContext& context) {
  const auto ask = [&options](Client& client) { return run_deploy(options, client); };
  return context.with_client(ask, options.notes);
}

inline constexpr cli::Command kCommand{
    .name = "deploy",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview = "  shoal deploy BACKEND TAG -- COMMAND   Start a new version, switch to it, and stop the old one.\n",
    .help = kHelp,
    .details = kDetails,
    .exit_codes = kExitCodes,
    .completion = {.summary = "replace a backend's tasks with a new version"},
    .usage = "shoal deploy BACKEND TAG=VALUE [--count N] [-- COMMAND]",
    .flags = kFlags,
    .operands = {.min = 1, .max = 2, .read = cli::operands_by<read_operands>, .takes_program = true},
    .run = runs<run>,
};

}  // namespace shoal::app::deploy_command
