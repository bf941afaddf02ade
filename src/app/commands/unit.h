// `shoal __unit STEP UNIT` runs one of root's steps in a shipped systemd unit (app/unit_steps.h). Users never call it.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "app/cli/output.h"
#include "app/command_context.h"
#include "app/unit_steps.h"
#include "cli/command.h"
#include "config/exit_codes.h"

namespace shoal::app::unit_command {

struct Step {
  std::string_view name;
  Result<void> (*run)(const UnitStep&);
};

inline constexpr std::array kSteps = {
    Step{"before-task", before_task_start},     Step{"before-reload", before_task_reload},
    Step{"after-reload", after_task_reload},    Step{"check-task", check_task_unit},
    Step{"before-proxy", before_proxy_start},   Step{"after-proxy", after_proxy_start},
    Step{"after-sidecar", after_sidecar_start}, Step{"reload-proxy", before_proxy_reload},
};

struct Options {
  const Step* step = nullptr;
  std::string unit;
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  const std::vector<std::string>& words = invocation.operands;
  if (words.size() != 2) return "name a step and a unit, as the shipped systemd units do";
  const auto* const step =
      std::find_if(kSteps.begin(), kSteps.end(), [&words](const Step& one) { return one.name == words[0]; });
  if (step == kSteps.end()) return "there is no such step; use the systemd units of this version of shoal";
  options = {step, words[1]};
  const bool is_unit = options.unit.ends_with(".service") && options.unit.find('/') == std::string::npos;
  return is_unit ? "" : "write the whole name of the unit, which ends in .service";
}

inline int run(const Options& options, CommandContext& context) {
  const Result<void> done = options.step->run({options.unit, context.environment(), context.commands()});
  return done.ok() ? 0 : fail_with(Error{config::kExitBadSettings, done.error().message});
}

inline constexpr cli::Command kCommand{
    .name = "__unit",
    .usage = "shoal __unit STEP UNIT",
    .operands = {.max = 2, .read = cli::operands_by<read_operands>},
    .run = runs<run>,
};

}  // namespace shoal::app::unit_command
