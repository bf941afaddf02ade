// `shoal weight` changes a task's weight.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "cli/show/control_answer.h"
#include "config/text.h"

namespace shoal::app::weight_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal weight NAME WEIGHT\n\n"
    "Sets a task's weight, 1 to 256, in every HAProxy and in its key in etcd, until the task exits.\n"
    "It overrides task.weight for all of the task's services. NAME is as for shoal drain.\n\n"
    "Examples:\n"
    "  shoal weight web-1 50   # Give it half as many requests as a task with the default weight.\n\n";

/// This is the highest weight that HAProxy accepts.
inline constexpr std::uint32_t kWeightMax = 256;

struct Options {
  std::string name;
  std::uint32_t weight = 0;
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  const std::vector<std::string>& words = invocation.operands;
  options.name = words[0];
  if (cli::read_whole_number(words[1], 1, kWeightMax, options.weight)) return {};
  return config::in_quotes(words[1]) + " is not a weight; write 1 to 256. `shoal drain` takes a task out of rotation";
}

inline cli::Outcome ask(const Options& options, Client& client) {
  const admin::SteerRequest request{options.name, {}, false, static_cast<std::uint16_t>(options.weight)};
  if (auto failure = client.connect(options.name)) return *failure;
  return client.tell({"/v1/steer"}, cli::tell_done, to_json(request));
}

inline constexpr cli::Command kCommand{
    .name = "weight",
    .scope = cli::Scope::kCluster,
    .overview = "  shoal weight NAME WEIGHT              Change a task's weight.\n",
    .help = kHelp,
    .completion = {.summary = "change the weight of a task", .operands = cli::Completion::Offer::kMembers},
    .usage = "shoal weight NAME WEIGHT",
    .operands = {.min = 2, .max = 2, .read = cli::operands_by<read_operands>},
    .run = asks<ask>,
};

}  // namespace shoal::app::weight_command
