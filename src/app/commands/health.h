// `shoal health` is a health check for containers. It reports a failed check with exit code 1, whatever the cause,
// because container platforms define only the codes 0 and 1.
#pragma once

#include <array>
#include <string_view>

#include "app/cli/client/shoal_choice.h"
#include "app/command_context.h"
#include "app/common/process_limits.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "cli/show/control_answer.h"
#include "config/exit_codes.h"

namespace shoal::app::health_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal health [--ready] [--timeout TIME] [-o json]\n\n"
    "Exits 0 if the running shoal is healthy, and 1 if it is not or does not answer, with the reason on\n"
    "stderr. In a Dockerfile, write HEALTHCHECK CMD [\"/usr/bin/shoal\", \"health\"].\n\n"
    "Examples:\n"
    "  shoal health\n"
    "  shoal health --ready -c web.toml   # Ask one of several shoals on this host.\n\n"
    "Flags:\n"
    "  --ready                   Check readiness: a task is in rotation or on standby now; a proxy or\n"
    "                            sidecar is connected to every HAProxy, and has reconciled it recently.\n"
    "  --timeout TIME            Response timeout, 1ms to 1m. Default: 1s\n\n";

inline constexpr std::string_view kDetails =
    "What healthy means:\n"
    "  A task becomes healthy once it is in rotation in health.min_proxies HAProxies, and stays so while\n"
    "  its worker is healthy: redeploying HAProxy or a sidecar does not affect it. A proxy or sidecar is\n"
    "  healthy while it responds; if it supervises HAProxy, that must have started too.\n\n";

struct Options {
  bool ready = false;
  Duration timeout = 1s;
};

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::ready>("--ready"),
    cli::value_flag<&Options::timeout, cli::read_up_to_a_minute>("--timeout"),
};

inline cli::Outcome ask(const Options& options, Client& client) {
  const Request question{options.ready ? admin::ApiPath("/v1/ready") : admin::ApiPath("/v1/health"), options.timeout};
  const auto tell = [&options](const cli::ControlReply& reply, cli::Format format) {
    return cli::tell_health(reply, format, options.ready);
  };
  const ControlChoice choice = choose_control_socket(client, false);
  cli::Outcome out = choice.failure ? *choice.failure : client.at(choice.socket).tell(question, tell);
  if (out.exit_code != 0) out.exit_code = cli::kExitFailed;
  return out;
}

inline int run(CommandContext& context) {
  const int code = asks<ask>(context);
  return code == kExitSystemLimit || code == config::kExitBadSettings ? cli::kExitFailed : code;
}

inline constexpr cli::Command kCommand{
    .name = "health",
    .scope = cli::Scope::kThisHost,
    .overview = "  shoal health [--ready]                Exit 0 or 1, for a container's health check.\n",
    .help = kHelp,
    .details = kDetails,
    .exit_codes = "Exit codes: 0 healthy; 1 not healthy, or no answer; 64 usage.\n",
    .completion = {.summary = "exit 0 or 1, for a health check"},
    .usage = "shoal health [--ready]",
    .flags = kFlags,
    .run = run,
};

}  // namespace shoal::app::health_command
