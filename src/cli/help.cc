#include "cli/help.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/words.h"
#include "config/report.h"
#include "config/values.h"

namespace shoal::cli {
namespace {

constexpr std::size_t kHelpColumn = 40;

constexpr std::string_view kGeneralOptions =
    "General flags:\n"
    "  -c, --config FILE                     Read settings from FILE (TOML).\n"
    "  -h, --help                            Show this help and exit.\n\n";

constexpr std::string_view kExitCodes =
    "Exit codes: 0 clean stop; the worker's own status (128+n for a signal); 64 usage;\n"
    "69 a port or address cannot be bound; 71 too little memory or too few open files allowed;\n"
    "75 the worker was not ready in time; 78 bad settings;\n"
    "126/127 the program of the worker or of HAProxy cannot be executed / does not exist;\n"
    "134/139 after the log line `bug: shoal crashed`: a bug in shoal.\n";

constexpr std::string_view kAskHelp =
    "General flags:\n"
    "  -c, --config FILE                     Select a shoal by its settings (control.socket, role, gossip.bind).\n"
    "  --control-socket PATH|@NAME           Select a shoal by its control socket.\n"
    "  -o, --output json|text                Output format.\n"
    "  -h, --help                            Show this help and exit.\n\n"
    "By default the command finds the shoals on this host, preferring those in the same container. If it needs\n"
    "one and cannot choose, it lists their sockets. SHOAL_ROLE=proxy, sidecar or task narrows the choice.\n\n";

constexpr std::string_view kAskExitCodes =
    "Exit codes: 0 success; 1 refused, or not completed everywhere; 64 usage; 69 no shoal is running;\n"
    "75 shoal did not respond in time; 78 bad settings.\n";

constexpr std::string_view kJoinHelp =
    "On a host without shoal, --join HOST[:PORT], --join-srv NAME or --etcd-endpoints URL queries the cluster\n"
    "without joining it. The key (SHOAL_GOSSIP_KEY) and other gossip and etcd settings are as for shoal task.\n"
    "If the cluster requires tokens, an operator's token in SHOAL_TOKEN or --token-file stands for all of these.\n\n";

std::string help_line(const std::string& left, std::string_view right) {
  const std::string start = "  " + left;
  // A long flag pushes its explanation to the next line.
  const std::string gap = start.size() + 2 > kHelpColumn ? "\n" + std::string(kHelpColumn, ' ')
                                                         : std::string(kHelpColumn - start.size(), ' ');
  return start + gap + std::string(right) + "\n";
}

/// A Subject is a section of the help for `shoal task`, `shoal proxy` or `shoal sidecar`.
struct Subject {
  std::string_view heading;
  // These key prefixes are separated by spaces. A setting is listed under the subject with the longest matching prefix.
  std::string_view prefixes;
};

// Settings that match no prefix are listed under the last subject.
constexpr std::array kSubjects = {
    Subject{"The service", "task."},
    Subject{"The worker", "worker. task.attach"},
    Subject{"Readiness", "worker.ready"},
    Subject{"Health", "worker.health health."},
    Subject{"Serving requests", "proxy."},
    Subject{"HTTPS", "proxy.https proxy.certificates proxy.ca proxy.default_certificate proxy.roots_file acme."},
    Subject{"HAProxy and its servers", "haproxy. proxy.lines."},
    Subject{"Sharing out requests",
            "haproxy.eject haproxy.shares haproxy.accept_shares haproxy.prefer haproxy.removal_floor"},
    Subject{"Stopping", "task.drain task.stop worker.stop worker.signal"},
    Subject{"The cluster", "node. gossip. sidecar."},
    Subject{"Tokens", "trust."},
    Subject{"etcd", "etcd."},
    Subject{"Logs, metrics and commands", ""},
};

const Subject* subject_of(const config::Setting& setting) {
  const Subject* best = &kSubjects.back();
  std::size_t longest = 0;
  for (const Subject& subject : kSubjects) {
    for (std::string_view rest = subject.prefixes; !rest.empty();) {
      const std::string_view prefix = take_word(rest);
      if (prefix.size() <= longest || !setting.key.starts_with(prefix)) continue;
      best = &subject;
      longest = prefix.size();
    }
  }
  return best;
}

/// `defaults` is the configuration that results when the user sets nothing.
std::string default_text(const config::Setting& setting, const config::Loaded& defaults) {
  constexpr std::size_t kShownMax = 90;  // Longer defaults, such as that of haproxy.server_options, are not shown.
  if (setting.fallback.empty()) return unset_text(setting, defaults);
  const config::Given* const value = defaults.value_of(setting.key);
  std::string text = value != nullptr && value->words.size() == 1 ? value->words[0] : std::string(setting.fallback);
  if (text.size() <= kShownMax) return text;
  return defaults.config.proxy.is_on ? "see shoal config print proxy" : "see shoal config reference";
}

std::string setting_help(const config::Setting& setting, const config::Loaded& defaults) {
  const bool repeatable = setting.type == config::Type::kList || setting.type == config::Type::kTags ||
                          setting.type == config::Type::kServices;
  std::string out = help_line(flag_of(setting) + " " + std::string(setting.unit),
                              std::string(setting.help) + (repeatable ? " Repeatable." : ""));
  if (const std::string shown = default_text(setting, defaults); shown != "none")
    out += help_line("", "Default: " + shown);
  if (setting.key == "gossip.join") out += help_line("--join-srv NAME", "The same as --join srv:NAME.");
  if (setting.key == "gossip.profile")
    out += help_line("--gossip-timing-...", "Individual timings; see shoal config reference.");
  return out;
}

std::string role_flags_help(config::Role role) {
  config::Sources sources;
  sources.role = role;
  const config::Loaded defaults = config::load(sources);
  std::string out;
  for (const Subject& subject : kSubjects) {
    std::string lines;
    for (const config::Setting& setting : config::settings()) {
      if (!concerns_role(setting, role) || flag_of(setting).empty() || subject_of(setting) != &subject) continue;
      // Omit the rarely changed gossip timings, which `shoal config reference` lists. Also omit worker.command, which
      // the usage line shows.
      if (!setting.key.starts_with("gossip.timing.") && setting.key != "worker.command")
        lines += setting_help(setting, defaults);
    }
    if (!lines.empty()) out.append(subject.heading).append(":\n").append(lines).append("\n");
  }
  return out.append(kGeneralOptions).append(config::kSourcesHelp).append("\n").append(kExitCodes);
}

/// A Job is a group of commands in the overview.
struct Job {
  std::string_view heading;
  std::string_view commands;  // These are the commands' first words, each with a space on both sides.
};

// Commands that no job names are listed under the last one.
constexpr std::array kJobs = {
    Job{"Run services on one server", " proxy task status routes certificates doctor renew deploy "},
    Job{"Run beside your own HAProxy, or in a container", " sidecar health install "},
    Job{"Look into a cluster", " servers members events explain "},
    Job{"Move requests between tasks", " drain maint ready weight share rollout wait "},
    Job{"Manage members, tokens and keys", " token keys keygen force-leave event "},
    Job{"Settings and help", ""},
};

const Job* job_of(const Command& command) {
  const std::string word = " " + std::string(command.first_word()) + " ";
  const auto has_it = [&word](const Job& job) { return job.commands.find(word) != std::string_view::npos; };
  return std::find_if(kJobs.begin(), kJobs.end() - 1, has_it);
}

std::string overview_help(CommandTable commands) {
  std::string out =
      "shoal: adds servers to HAProxy when they start and takes them out before they stop.\n\n"
      "Examples:\n"
      "  shoal proxy --local --proxy-http 8080                   # Run HAProxy on this machine.\n"
      "  shoal task --local --route app.localhost -- npm start   # Serve http://app.localhost:8080.\n";
  for (const Job& job : kJobs) {
    std::string lines;
    for (const Command* command : commands) {
      if (job_of(*command) == &job) lines += command->overview;
    }
    if (!lines.empty()) out.append("\n").append(job.heading).append(":\n").append(lines);
  }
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
  if (!command->asks_shoal()) return out;
  out += kAskHelp;
  if (command->scope == Scope::kCluster) out += kJoinHelp;
  return out.append(command->exit_codes.empty() ? kAskExitCodes : command->exit_codes);
}

}  // namespace shoal::cli
