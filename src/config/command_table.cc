#include "config/command_table.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "config/duration.h"
#include "config/text.h"
#include "config/values.h"

namespace shoal::config {
namespace {

constexpr std::size_t kNamesMost = 10000;
constexpr std::size_t kStepsMost = 100;
constexpr std::uint32_t kWeightMost = 256;
constexpr Duration kLongestWait = 24h;

bool read_whole_number(std::string_view text, std::uint32_t least, std::uint32_t most, std::uint32_t& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return error == std::errc() && end == text.data() + text.size() && out >= least && out <= most;
}

bool read_time(const std::string& text, Duration most, Duration& out) {
  const auto time = parse_duration(text);
  out = time.value_or(Duration{});
  return out >= 1ms && out <= most;
}

// ---- options

std::string take_role(const std::string& value, Command& command) {
  command.of_role = value;
  return {};
}

std::string take_status(const std::string& value, Command& command) {
  const std::vector<std::string_view> statuses = {"alive", "leaving", "left", "failed"};
  command.status = value;
  if (std::find(statuses.begin(), statuses.end(), value) != statuses.end()) return {};
  return " is not one of alive, leaving, left, failed" + did_you_mean(nearest(value, statuses));
}

std::string take_tag(const std::string& value, Command& command) {
  command.tags.push_back(value);
  const bool is_tag = value.find('=') != std::string::npos && value[0] != '=';
  if (!is_tag) return ": write --tag NAME=VALUE; * is a wildcard";
  // `--tag version=$VERSION` with the variable unset would choose all tasks without that tag.
  const bool only_looks = command.kind == Command::Kind::kMembers || command.kind == Command::Kind::kServers;
  return value.find('=') + 1 == value.size() && !only_looks ? " has no value; write --tag NAME=VALUE" : "";
}

std::string take_backend(const std::string& value, Command& command) {
  if (command.kind == Command::Kind::kDoctor) {
    for (const std::string_view name : split(value, ',')) command.names.emplace_back(trimmed(name));
    return {};
  }
  if (!command.backend.empty()) return ": the flag is given twice; it takes one backend";
  command.backend = value;
  return {};
}

std::string take_timeout(const std::string& value, Command& command) {
  if (command.kind == Command::Kind::kHealth || command.kind == Command::Kind::kStatus) {
    return read_time(value, 1min, command.timeout) ? "" : ": write 1ms to 1m, as in 500ms or 2s";
  }
  return read_time(value, kLongestWait, command.timeout) ? "" : ": write 1ms to 24h, as in 30s or 2m";
}

std::string take_hold(const std::string& value, Command& command) {
  return read_time(value, kLongestWait, command.hold) ? "" : ": write 1ms to 24h, as in 30s or 2m";
}

std::string take_serving(const std::string& value, Command& command) {
  return read_whole_number(value, 1, 1000000, command.serving) ? "" : ": write 1 to 1000000; for none, write --gone";
}

std::string take_min_requests(const std::string& value, Command& command) {
  return read_whole_number(value, 0, 1000000000, command.min_requests.emplace()) ? "" : ": write 0 to 1000000000";
}

void note_fraction(std::string_view amount, Command& command) {
  if (std::string note = share::note_on_fraction(amount); !note.empty()) command.notes.push_back(std::move(note));
}

/// A comma is a decimal comma beside semicolons ("2,5;25"), and where the steps would not rise otherwise ("5,5%,25%").
std::vector<std::string_view> split_steps(std::string_view value) {
  if (value.find(';') != std::string_view::npos) return split(value, ';');
  std::vector<std::string_view> steps;
  for (const std::string_view part : split(value, ',')) {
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

std::string take_steps(const std::string& value, Command& command) {
  command.steps.clear();
  for (const std::string_view text : split_steps(value)) {
    note_fraction(trimmed(text), command);
    std::uint16_t step = 0;
    if (const std::string wrong = share::parse_amount(trimmed(text), step); !wrong.empty()) return ": " + wrong;
    if (step <= (command.steps.empty() ? 0 : command.steps.back())) {
      return ": each step must be above 0 and above the one before, as in 5,25,100";
    }
    if (command.steps.size() == kStepsMost) return ": write at most " + std::to_string(kStepsMost) + " steps";
    command.steps.push_back(step);
  }
  return {};
}

template <std::optional<std::uint16_t> share::Limits::*kRise>
std::string take_rise(const std::string& value, Command& command) {
  (command.limits.*kRise).reset();
  note_fraction(value, command);
  const bool is_good = value == "off" || share::parse_amount(value, (command.limits.*kRise).emplace()).empty();
  return is_good ? "" : ": write 0% to 100% of the requests, or off";
}

std::string take_slowdown(const std::string& value, Command& command) {
  command.limits.slowdown.reset();
  if (value == "off") return {};
  std::uint16_t hundredths = 0;
  const std::string_view number = std::string_view(value).substr(0, value.size() - (value.ends_with('x') ? 1 : 0));
  if (number.ends_with('%') || !share::parse_amount(number, hundredths).empty() || hundredths <= 100) {
    return ": write a factor above 1 and up to 100, as in 2 or 1.5, or off";
  }
  command.limits.slowdown = hundredths / 100.0;
  return {};
}

std::string take_slow_above(const std::string& value, Command& command) {
  return read_time(value, 1h, command.limits.slow_above) ? "" : ": write 1ms to 1h, as in 200ms or 2s";
}

std::string take_crashes(const std::string& value, Command& command) {
  command.limits.counts_crashes = value != "off";
  const bool is_good = value == "off" || read_whole_number(value, 0, 1000000, command.limits.crashes.emplace());
  return is_good ? "" : ": write 0 to 1000000, or off";
}

std::string take_check(const std::string& value, Command& command) {
  if (!command.check.empty()) return ": the flag is given twice; join the commands with &&";
  command.check = trimmed(value);
  return command.check.empty() ? " is empty; write a command, as in --check ./smoke-test" : "";
}

std::string take_check_timeout(const std::string& value, Command& command) {
  return read_time(value, kLongestWait, command.check_timeout) ? "" : ": write 1ms to 24h, as in 30s or 2m";
}

constexpr std::array kOptionRows = {
    OptionRow{"--diff", &Command::diff, nullptr},
    OptionRow{"--remove", &Command::removes, nullptr},
    OptionRow{"--prune", &Command::prune, nullptr},
    OptionRow{"--coalesce", &Command::coalesce, nullptr},
    OptionRow{"--stop", &Command::stop, nullptr},
    OptionRow{"--yes", &Command::says_yes, nullptr},
    OptionRow{"-y", &Command::says_yes, nullptr},
    OptionRow{"--follow", &Command::follow, nullptr},
    OptionRow{"-f", &Command::follow, nullptr},
    OptionRow{"--watch", &Command::follow, nullptr},
    OptionRow{"--ready", &Command::ready, nullptr},
    OptionRow{"--clear", &Command::clear, nullptr},
    OptionRow{"--move-clients", &Command::moves_clients, nullptr},
    OptionRow{"--keep-clients", &Command::keeps_clients, nullptr},
    OptionRow{"--gone", &Command::gone, nullptr},
    OptionRow{"--wait", &Command::waits, nullptr},
    OptionRow{"--role", nullptr, take_role},
    OptionRow{"--status", nullptr, take_status},
    OptionRow{"--tag", nullptr, take_tag},
    OptionRow{"--backend", nullptr, take_backend},
    OptionRow{"--timeout", nullptr, take_timeout},
    OptionRow{"--hold", nullptr, take_hold},
    OptionRow{"--serving", nullptr, take_serving},
    OptionRow{"--min-requests", nullptr, take_min_requests},
    OptionRow{"--steps", nullptr, take_steps},
    OptionRow{"--max-4xx-rise", nullptr, take_rise<&share::Limits::rise_of_4xx>},
    OptionRow{"--max-3xx-rise", nullptr, take_rise<&share::Limits::rise_of_3xx>},
    OptionRow{"--max-abort-rise", nullptr, take_rise<&share::Limits::rise_of_aborts>},
    OptionRow{"--max-slowdown", nullptr, take_slowdown},
    OptionRow{"--slow-above", nullptr, take_slow_above},
    OptionRow{"--max-crashes", nullptr, take_crashes},
    OptionRow{"--check", nullptr, take_check},
    OptionRow{"--check-timeout", nullptr, take_check_timeout},
};

// ---- arguments

std::string take_subject(const Words& words, Command& command) {
  if (!words.empty()) command.subject = words[0];
  if (words.size() > 1) command.payload = words[1];
  return {};
}

std::string take_paths(const Words& words, Command& command) {
  command.paths = words;
  if (command.diff && command.json) return "--diff prints a patch, not JSON; leave out -o json";
  return command.names.empty() || command.diff || !words.empty() ? "" : "--backend needs --diff, or HAProxy's file";
}

std::string take_task_names(const Words& words, Command& command) {
  if (words.empty() && command.tags.empty())
    return "an argument is missing; name a task, or write --tag NAME=VALUE --backend BACKEND";
  if (!words.empty() && !command.tags.empty()) return "write names or --tag, not both";
  if (std::find(words.begin(), words.end(), "") != words.end()) return "an empty argument; name a task";
  if (command.timeout > Duration{} && !command.waits) return "--timeout requires --wait";
  command.names = words;
  if (!words.empty()) command.subject = words[0];
  return {};
}

std::string take_weight(const Words& words, Command& command) {
  command.subject = words[0];
  command.names = {words[0]};
  if (read_whole_number(words[1], 1, kWeightMost, command.weight)) return {};
  return in_quotes(words[1]) + " is not a weight; write 1 to 256. `shoal drain` takes a task out of rotation";
}

std::string check_wait(const Words& /*words*/, Command& command) {
  if (command.gone == (command.serving > 0)) return "shoal wait needs either --serving N or --gone";
  return {};
}

std::string take_backend_name(const std::string& word, Command& command) {
  command.backend = word;
  if (word.find('=') == std::string::npos) return {};
  return in_quotes(word) + " is not a backend; name the backend first, and then the tag";
}

/// The rule gets one share, of 0%.
std::string take_one_tag(const std::string& word, Command& command) {
  share::Share share;
  std::string wrong = share::parse_tag(word, share);
  command.rule.shares.push_back(share);
  return wrong;
}

std::string take_shares(const Words& words, Command& command) {
  if (command.moves_clients && (command.clear || words.size() < 2)) {
    return "--move-clients requires a share, as in shoal share web version=v2 0% --move-clients";
  }
  if (words.empty()) return command.clear ? "--clear needs a backend; write shoal share BACKEND --clear" : "";
  if (std::string wrong = take_backend_name(words[0], command); !wrong.empty() || words.size() == 1) return wrong;
  if (command.clear) {
    if (words.size() > 2) return "--clear takes no share; write shoal share BACKEND [TAG=VALUE] --clear";
    return take_one_tag(words[1], command);
  }
  std::string text;
  for (const std::string& word : std::span(words).subspan(1)) text.append(word).append(" ");
  if (std::string wrong = share::parse_rule(text, command.rule); !wrong.empty()) return wrong;
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (i + 1 == words.size() || words[i + 1] != "%") note_fraction(words[i], command);
  }
  if (command.rule.empty()) return "an empty argument; write shoal share BACKEND TAG=VALUE SHARE";
  command.rule.moves_clients = command.rule.moves_clients || command.moves_clients;
  share::Rule alone;
  return share::change_rule(alone, command.rule);
}

std::string take_rollout(const Words& words, Command& command) {
  if (command.steps.empty()) command.steps = {500, 2500, share::kWhole};
  std::string wrong = take_backend_name(words[0], command);
  return wrong.empty() ? take_one_tag(words[1], command) : wrong;
}

std::string take_url_or_route(const Words& words, Command& command) {
  if (words.empty()) return command.removes ? "--remove needs a route; write shoal routes --remove HOST[/PATH]" : "";
  command.subject = words[0];
  if (!command.removes || words[0] == route::kAnyHost) return {};
  const std::string wrong = route::parse_route(words[0], command.subject);
  return wrong.empty() ? wrong : in_quotes(words[0]) + " " + wrong;
}

using RowKind = Command::Kind;

constexpr std::string_view kSteerUsage = "shoal drain|ready|maint NAME... [--stop] [--wait]";
constexpr std::string_view kTakeOutOptions = "--stop --tag --backend --wait --timeout --yes -y ";

constexpr std::array kCommandRows = {
    CommandRow{"health", RowKind::kHealth, "shoal health [--ready]", 0, 0, "--ready --timeout ", take_subject},
    CommandRow{"status", RowKind::kStatus, "shoal status [--watch]", 0, 0, "--watch --timeout ", take_subject},
    CommandRow{"members", RowKind::kMembers, "shoal members [NAME] [--role ROLE] [--status STATUS] [--tag NAME=VALUE]",
               0, 1, "--role --status --tag ", take_subject},
    CommandRow{"servers", RowKind::kServers, "shoal servers [NAME] [--tag NAME=VALUE] [--watch]", 0, 1,
               "--watch --tag ", take_subject},
    CommandRow{"routes", RowKind::kRoutes, "shoal routes [URL | --remove ROUTE]", 0, 1, "--remove ", take_url_or_route},
    CommandRow{"events", RowKind::kEvents, "shoal events [--follow]", 0, 0, "--follow -f ", take_subject},
    CommandRow{"explain", RowKind::kExplain, "shoal explain NAME", 1, 1, "", take_subject},
    CommandRow{"doctor", RowKind::kDoctor, "shoal doctor [-c FILE] [--diff] [--backend BACKEND]... [HAPROXY.CFG]...", 0,
               kNamesMost, "--diff --backend ", take_paths},
    CommandRow{"keygen", RowKind::kKeygen, "shoal keygen", 0, 0, "", take_subject},
    CommandRow{"install", RowKind::kInstall, "shoal install DIR", 1, 1, "", take_subject},
    CommandRow{"keys list", RowKind::kKeysList, "shoal keys list", 0, 0, "", take_subject},
    CommandRow{"keys install", RowKind::kKeysInstall, "shoal keys install KEY (- reads it from stdin)", 1, 1, "",
               take_subject},
    CommandRow{"keys use", RowKind::kKeysUse, "shoal keys use KEY (- reads it from stdin)", 1, 1, "", take_subject},
    CommandRow{"keys remove", RowKind::kKeysRemove, "shoal keys remove KEY (- reads it from stdin)", 1, 1, "",
               take_subject},
    CommandRow{"force-leave", RowKind::kForceLeave, "shoal force-leave NAME [--prune]", 1, 1, "--prune ", take_subject},
    CommandRow{"event", RowKind::kEvent, "shoal event NAME [PAYLOAD] [--coalesce]", 1, 2, "--coalesce ", take_subject},
    CommandRow{"drain", RowKind::kSteer, kSteerUsage, 0, kNamesMost, kTakeOutOptions, take_task_names},
    CommandRow{"ready", RowKind::kSteer, kSteerUsage, 0, kNamesMost, "--tag --backend --wait --timeout ",
               take_task_names},
    CommandRow{"maint", RowKind::kSteer, kSteerUsage, 0, kNamesMost, kTakeOutOptions, take_task_names},
    CommandRow{"weight", RowKind::kWeight, "shoal weight NAME WEIGHT", 2, 2, "", take_weight},
    CommandRow{"wait", RowKind::kWait, "shoal wait [--backend BACKEND] [--tag NAME=VALUE] --serving N|--gone", 0, 0,
               "--backend --tag --serving --gone --timeout ", check_wait},
    CommandRow{"share", RowKind::kShare, "shoal share [BACKEND [TAG=VALUE SHARE]...] [--clear]", 0, kNamesMost,
               "--clear --move-clients --timeout ", take_shares},
    CommandRow{"rollout", RowKind::kRollout, "shoal rollout BACKEND TAG=VALUE [--steps 5,25,100] [--hold 2m]", 2, 2,
               "--steps --hold --min-requests --keep-clients --timeout --max-4xx-rise --max-3xx-rise --max-abort-rise "
               "--max-slowdown --slow-above --max-crashes --check --check-timeout ",
               take_rollout},
};

}  // namespace

std::span<const CommandRow> command_rows() { return kCommandRows; }

const CommandRow* find_command(std::string_view name) {
  const auto* found = std::find_if(kCommandRows.begin(), kCommandRows.end(),
                                   [name](const CommandRow& row) { return row.name == name; });
  return found == kCommandRows.end() ? nullptr : found;
}

const OptionRow* find_option(const CommandRow& command, std::string_view flag) {
  const std::vector<std::string_view> own = split(command.options, ' ');
  if (std::find(own.begin(), own.end(), flag) == own.end()) return nullptr;
  const auto* found =
      std::find_if(kOptionRows.begin(), kOptionRows.end(), [flag](const OptionRow& row) { return row.flag == flag; });
  return found == kOptionRows.end() ? nullptr : found;
}

}  // namespace shoal::config
