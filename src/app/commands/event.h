// `shoal event` broadcasts a user-defined event to every member through serf, the gossip protocol.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "admin/api.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/show/control_answer.h"

namespace shoal::app::event_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal event NAME [PAYLOAD] [--coalesce]\n\n"
    "Sends a serf user event to every member. A PAYLOAD that begins with a dash goes after --.\n\n"
    "Examples:\n"
    "  shoal event flush-cache images\n\n"
    "Flags:\n"
    "  --coalesce                Receivers may keep only the latest event of that name.\n\n";

struct Options {
  std::string name;
  std::string payload;
  bool coalesce = false;
};

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::coalesce>("--coalesce"),
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  options.name = invocation.operands[0];
  if (invocation.operands.size() > 1) options.payload = invocation.operands[1];
  return {};
}

inline cli::Outcome ask(const Options& options, Client& client) {
  const admin::EventRequest request{options.name, options.payload, options.coalesce};
  return client.tell({"/v1/event"}, cli::tell_done, to_json(request));
}

inline constexpr cli::Command kCommand{
    .name = "event",
    .scope = cli::Scope::kCluster,
    .overview = "  shoal event NAME [PAYLOAD]            Send an event to every member.\n",
    .help = kHelp,
    .completion = {.summary = "send an event to every member", .omitted_flags = "--join"},
    .usage = "shoal event NAME [PAYLOAD] [--coalesce]",
    .flags = kFlags,
    .operands = {.min = 1, .max = 2, .read = cli::operands_by<read_operands>},
    .run = asks<ask>,
};

}  // namespace shoal::app::event_command
