#include "cli/help.h"

#include <cstddef>

#include "config/report.h"
#include "config/values.h"

namespace shoal::cli {
namespace {

constexpr std::size_t kHelpColumn = 40;

constexpr std::string_view kGeneralOptions =
    "  -c, --config FILE                     Read settings from FILE (TOML).\n"
    "  -h, --help                            Show this help and exit.\n";

constexpr std::string_view kExitCodes =
    "Exit codes: 0 clean stop; the worker's own status (128+n for a signal); 64 usage;\n"
    "69 a port or address cannot be bound; 71 too little memory or too few open files allowed;\n"
    "75 the worker was not ready in time; 78 bad settings;\n"
    "126/127 the program of the worker or of HAProxy cannot be executed / does not exist;\n"
    "134/139 after the log line `bug: shoal crashed`: a bug in shoal.\n";

constexpr std::string_view kAskHelp =
    "Flags:\n"
    "  -c, --config FILE                     Select a shoal by its settings (control.socket, role, gossip.bind).\n"
    "  --control-socket PATH|@NAME           Select a shoal by its control socket.\n"
    "  -o, --output json|text                Output format.\n"
    "  -h, --help                            Show this help and exit.\n\n"
    "By default the command finds the shoals on this host, preferring those in the same container. If it needs\n"
    "one and cannot choose, it lists their sockets. SHOAL_ROLE=sidecar or task narrows the choice.\n\n";

constexpr std::string_view kAskExitCodes =
    "Exit codes: 0 success; 1 refused, or not completed everywhere; 64 usage; 69 no shoal is running;\n"
    "75 shoal did not respond in time; 78 bad settings.\n";

constexpr std::string_view kJoinHelp =
    "On a host without shoal, --join HOST[:PORT], --join-srv NAME or --etcd-endpoints URL queries the cluster\n"
    "without joining it. The key (SHOAL_GOSSIP_KEY) and other gossip and etcd settings are as for shoal task.\n\n";

std::string help_line(const std::string& left, std::string_view right) {
  const std::string start = "  " + left;
  // A long flag pushes its explanation to the next line.
  const std::string gap = start.size() + 2 > kHelpColumn ? "\n" + std::string(kHelpColumn, ' ')
                                                         : std::string(kHelpColumn - start.size(), ' ');
  return start + gap + std::string(right) + "\n";
}

std::string setting_help(const config::Setting& setting) {
  const bool repeatable = setting.type == config::Type::kList || setting.type == config::Type::kTags ||
                          setting.type == config::Type::kServices;
  std::string help(setting.help);
  if (repeatable) help += " Repeatable.";
  std::string out = help_line(flag_of(setting) + " " + std::string(setting.unit), help);
  // The default of server options is too long for a line; `config reference` shows it whole.
  const std::string fallback(setting.fallback.empty() ? setting.otherwise : setting.fallback);
  const std::string shown = fallback.size() > 90 ? "see shoal config reference" : fallback;
  return out + std::string(kHelpColumn, ' ') + "Default: " + shown + "\n";
}

std::string role_flags_help(config::Role role) {
  std::string out = "Flags:\n" + std::string(kGeneralOptions);
  for (const config::Setting& setting : config::settings()) {
    if (!concerns_role(setting, role) || flag_of(setting).empty()) continue;
    // Few people change the timings, so only the reference lists them.
    if (setting.key.substr(0, 14) == "gossip.timing.") continue;
    if (setting.key == "worker.command") continue;  // The usage line shows it.
    out += setting_help(setting);
    if (setting.key == "gossip.join") out += help_line("--join-srv NAME", "The same as --join srv:NAME.");
  }
  out += "  --gossip-timing-...                   Individual timings; see shoal config reference.\n";
  return out + "\n" + std::string(config::kSourcesHelp) + "\n" + std::string(kExitCodes);
}

std::string overview_help(CommandTable commands) {
  std::string out = "shoal: adds servers to HAProxy when they start and takes them out before they stop.\n\nUsage:\n";
  for (const Command* command : commands) out += command->overview;
  out += help_line("shoal help COMMAND", "Show the flags of a command (also shoal COMMAND --help).");
  out += "\n`-o json` selects JSON output. Data goes to stdout, logs to stderr.\n\n";
  return out.append(config::kSourcesHelp).append("\n").append(kExitCodes);
}

}  // namespace

std::string help_text(CommandTable commands, std::string_view topic) {
  const Command* const command = find_by_first_word(commands, topic);
  if (command == nullptr || command->help.empty()) return overview_help(commands);
  std::string out = std::string(command->help).append(command->details);
  if (const auto role = config::role_named(topic)) out += role_flags_help(*role);
  if (command->scope == Scope::kSettings) out += config::kSourcesHelp;
  if (command->scope == Scope::kCluster) out += kJoinHelp;
  if (command->asks_shoal())
    out.append(kAskHelp).append(command->exit_codes.empty() ? kAskExitCodes : command->exit_codes);
  return out;
}

}  // namespace shoal::cli
