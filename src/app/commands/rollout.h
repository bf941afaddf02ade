// `shoal rollout` shifts traffic to new tasks in steps, and rolls back if they perform worse than the old tasks.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/cli/output.h"
#include "app/cli/rollout_driver.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "config/text.h"
#include "share/limits.h"
#include "share/rule.h"

namespace shoal::app::rollout_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal rollout BACKEND TAG=VALUE [flags]\n\n"
    "Raises the share of the tasks with that tag step by step. It rolls back to 0% and exits with 1 if\n"
    "they do clearly worse than the others. If it is interrupted, the last share stays.\n"
    "`shoal deploy --steps` also starts the new tasks, and stops the old ones.\n\n"
    "Examples:\n"
    "  shoal rollout web version=v2\n"
    "  shoal rollout web version=v2 --steps 10,50,100 --hold 30s --check ./smoke-test\n\n"
    "Flags:\n"
    "  --steps LIST              Increasing shares, in percent. Default: 5,25,100\n"
    "  --hold TIME               Minimum duration of each step. Default: 2m\n"
    "  --min-requests N          Minimum requests to the new tasks in each step. Default: 200\n"
    "  --timeout TIME            How much longer than --hold a step may last. Default: 10m\n"
    "  --check COMMAND           Run this in each step, and roll back if it fails.\n\n";

inline constexpr std::string_view kDetails =
    "Judging the new tasks (the value `off` disables a --max flag):\n"
    "  --max-4xx-rise PERCENT    Extra 4xx responses, in percent of requests. Default: 10%\n"
    "  --max-3xx-rise PERCENT    Extra 3xx responses. Default: 50%\n"
    "  --max-abort-rise PERCENT  Extra requests that clients give up. Default: 10%\n"
    "  --max-slowdown FACTOR     How many times slower the new tasks may be. Default: 10\n"
    "  --slow-above TIME         Faster responses never count as slow. Default: 1s\n"
    "  --max-crashes N           Crashes allowed in a step. Default: one for every 10 tasks\n"
    "  --check-timeout TIME      A longer run of --check counts as failed. Default: 1m\n\n"
    "Rolling back:\n"
    "  --keep-clients            Clients with a cookie stay on the new tasks.\n\n";

inline constexpr std::string_view kExitCodes =
    "Exit codes: 0 all steps passed; 1 the new tasks failed, or the rollout was refused or overruled; 64 usage;\n"
    "69 shoal is not running, or could no longer be asked; 75 no verdict within --timeout, or shoal did not\n"
    "respond; 78 bad settings; 128+n signal n arrived. After 69, 75 or a signal the share stays.\n";

inline constexpr std::size_t kStepsMax = 100;

using Options = cli::RolloutOptions;

/// Splits the value of --steps, in which a comma may also be a decimal point. If the value has semicolons, they
/// separate the steps, so "2,5;25" means 2.5 and 25. Otherwise commas separate the steps. The exception is a pair
/// "A,B%" that would be invalid as two steps, which must be above 0 and increasing. So "0,5%" means 0.5 and "7,5%"
/// means 7.5, but "2,5%" means 2 and 5.
inline std::vector<std::string_view> split_steps(std::string_view value) {
  if (value.find(';') != std::string_view::npos) return config::split(value, ';');
  std::vector<std::string_view> steps;
  for (const std::string_view part : config::split(value, ',')) {
    std::uint16_t before = 0;
    std::uint16_t own = 0;
    const bool is_decimal = !steps.empty() && part.ends_with('%') && !steps.back().ends_with('%') &&
                            share::parse_amount(trimmed(steps.back()), before).empty() &&
                            share::parse_amount(part, own).empty() && (before == 0 || own <= before);
    if (is_decimal && own < share::kWhole) {
      steps.back() = {steps.back().data(), steps.back().size() + 1 + part.size()};
    } else {
      steps.push_back(part);
    }
  }
  return steps;
}

inline std::string read_steps(const std::string& value, Options& options) {
  options.steps.clear();
  for (const std::string_view text : split_steps(value)) {
    cli::note_fraction(trimmed(text), options.notes);
    std::uint16_t step = 0;
    if (const std::string wrong = share::parse_amount(trimmed(text), step); !wrong.empty()) return ": " + wrong;
    if (step <= (options.steps.empty() ? 0 : options.steps.back())) {
      return ": each step must be above 0 and above the one before, as in 5,25,100";
    }
    if (options.steps.size() == kStepsMax) return ": write at most " + std::to_string(kStepsMax) + " steps";
    options.steps.push_back(step);
  }
  return {};
}

inline std::string read_min_requests(const std::string& value, Options& options) {
  return cli::read_whole_number(value, 0, 1000000000, options.min_requests.emplace()) ? "" : ": write 0 to 1000000000";
}

template <std::optional<std::uint16_t> share::Limits::*kRise>
inline std::string read_rise(const std::string& value, Options& options) {
  (options.limits.*kRise).reset();
  cli::note_fraction(value, options.notes);
  const bool is_good = value == "off" || share::parse_amount(value, (options.limits.*kRise).emplace()).empty();
  return is_good ? "" : ": write 0% to 100% of the requests, or off";
}

inline std::string read_slowdown(const std::string& value, Options& options) {
  options.limits.slowdown.reset();
  if (value == "off") return {};
  std::uint16_t hundredths = 0;
  const std::string_view number = std::string_view(value).substr(0, value.size() - (value.ends_with('x') ? 1 : 0));
  if (number.ends_with('%') || !share::parse_amount(number, hundredths).empty() || hundredths <= 100) {
    return ": write a factor above 1 and up to 100, as in 2 or 1.5, or off";
  }
  options.limits.slowdown = hundredths / 100.0;
  return {};
}

inline std::string read_slow_above(const std::string& value, Options& options) {
  return cli::read_time(value, 1h, options.limits.slow_above) ? "" : ": write 1ms to 1h, as in 200ms or 2s";
}

inline std::string read_crashes(const std::string& value, Options& options) {
  options.limits.counts_crashes = value != "off";
  const bool is_good = value == "off" || cli::read_whole_number(value, 0, 1000000, options.limits.crashes.emplace());
  return is_good ? "" : ": write 0 to 1000000, or off";
}

inline std::string read_check(const std::string& value, Options& options) {
  if (!options.check.empty()) return ": the flag is given twice; join the commands with &&";
  options.check = trimmed(value);
  return options.check.empty() ? " is empty; write a command, as in --check ./smoke-test" : "";
}

inline constexpr std::array kFlags = {
    cli::value_flag<read_steps>("--steps"),
    cli::value_flag<&Options::hold, cli::read_up_to_a_day>("--hold"),
    cli::value_flag<read_min_requests>("--min-requests"),
    cli::value_flag<read_rise<&share::Limits::rise_of_4xx>>("--max-4xx-rise"),
    cli::value_flag<read_rise<&share::Limits::rise_of_3xx>>("--max-3xx-rise"),
    cli::value_flag<read_rise<&share::Limits::rise_of_aborts>>("--max-abort-rise"),
    cli::value_flag<read_slowdown>("--max-slowdown"),
    cli::value_flag<read_slow_above>("--slow-above"),
    cli::value_flag<read_crashes>("--max-crashes"),
    cli::value_flag<read_check>("--check"),
    cli::value_flag<&Options::check_timeout, cli::read_up_to_a_day>("--check-timeout"),
    cli::switch_flag<&Options::keeps_clients>("--keep-clients"),
    cli::value_flag<&Options::timeout, cli::read_up_to_a_day>("--timeout"),
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  const std::string wrong = cli::read_backend_operand(invocation.operands[0], options.backend);
  return wrong.empty() ? share::parse_tag(invocation.operands[1], options.tag) : wrong;
}

inline int run(const Options& options, CommandContext& context) {
  const auto ask = [&options](Client& client) { return run_rollout(options, client, print); };
  return context.with_client(ask, options.notes);
}

inline constexpr cli::Command kCommand{
    .name = "rollout",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kSidecars,
    .overview =
        "  shoal rollout BACKEND TAG             Raise that share in steps, and roll back if the new tasks fail.\n",
    .help = kHelp,
    .details = kDetails,
    .exit_codes = kExitCodes,
    .completion = {.summary = "raise a share in steps, or roll back"},
    .usage = "shoal rollout BACKEND TAG=VALUE [--steps 5,25,100] [--hold 2m]",
    .flags = kFlags,
    .operands = {.min = 2, .max = 2, .read = cli::operands_by<read_operands>},
    .run = runs<run>,
};

}  // namespace shoal::app::rollout_command
