#include "config/cli.h"

#include <algorithm>
#include <array>
#include <utility>

#include "config/command_table.h"
#include "config/limits.h"
#include "config/text.h"
#include "config/values.h"
#include "config/words.h"

namespace shoal::config {
namespace {

using Kind = Command::Kind;

constexpr std::array<std::string_view, 3> kConfigCommands = {"check", "print", "reference"};
constexpr std::array<std::string_view, 4> kKeysCommands = {"list", "install", "use", "remove"};

std::vector<std::string_view> first_words() {
  std::vector<std::string_view> words = {"sidecar", "task", "proxy", "config", "version", "help"};
  for (const CommandRow& row : command_rows()) words.push_back(row.name.substr(0, row.name.find(' ')));
  return words;
}

std::string no_such_command(const std::string& word) {
  return "there is no command " + in_quotes(word) + did_you_mean(nearest(word, first_words()));
}

/// What a process needs that joins the cluster only to ask.
bool is_for_joining(const Setting& setting) {
  return setting.key.starts_with("gossip.") || setting.key.starts_with("etcd.");
}

/// "-5%" is a bad value, not an unknown flag.
bool is_option(const std::string& argument) {
  return argument.size() >= 2 && argument[0] == '-' && (argument[1] < '0' || argument[1] > '9');
}

template <std::size_t kSize>
std::string_view nearest_of(std::string_view word, const std::array<std::string_view, kSize>& words) {
  return nearest(word, std::vector<std::string_view>(words.begin(), words.end()));
}

/// Reads argv from left to right. Once `failed_` is set nothing else is read.
class ArgumentWalk {
 public:
  explicit ArgumentWalk(std::span<const std::string> arguments) : arguments_(arguments) {}

  std::variant<Command, UsageError> run() {
    // --help anywhere before a worker's own words wins over any mistake: it is asked for by those who make mistakes.
    const bool help = wants_help();
    read_command();
    while (!failed_ && at_ < arguments_.size()) read_argument();
    if (help) {
      Command out;
      out.kind = Command::Kind::kHelp;
      out.help_topic = topic_;
      return out;
    }
    if (!failed_) check_whole();
    if (failed_) return *failed_;
    return std::move(command_);
  }

 private:
  void fail(const std::string& message, int exit_code = kExitUsage) {
    if (!failed_) failed_ = UsageError{exit_code, abridged(message)};
  }

  [[nodiscard]] bool wants_help() const {
    for (const std::string& argument : arguments_) {
      if (argument == "--" || argument == "--worker") return false;
      if (argument == "--help" || argument == "-h") return true;
    }
    return false;
  }

  void read_command() {
    if (arguments_.empty()) return fail("name a command or a settings file: shoal sidecar, shoal task, shoal -c FILE");
    // Options of the whole program may stand before the command: shoal -c FILE config check.
    while (!failed_ && at_ < arguments_.size() && arguments_[at_].substr(0, 1) == "-" && arguments_[at_] != "--") {
      if (arguments_[at_] == "--version" || arguments_[at_] == "-v") {
        ++at_;
        command_.kind = Command::Kind::kVersion;
        topic_ = "version";
        return;
      }
      read_argument();
    }
    if (failed_ || at_ >= arguments_.size() || arguments_[at_] == "--") return;
    const std::string& word = arguments_[at_++];
    if (role_named(word)) {
      command_.role = role_named(word);
      topic_ = word;
    } else if (word == "version") {
      command_.kind = Command::Kind::kVersion;
      topic_ = "version";
    } else if (word == "config") {
      topic_ = "config";
      read_config_command();
    } else if (word == "help") {
      read_help_command();
    } else if (word == "keys") {
      topic_ = word;
      read_keys_command();
    } else if (word.find(' ') == std::string::npos && choose(word)) {
      topic_ = word;
      if (command_.kind == Kind::kSteer) command_.wish = word;
    } else {
      fail(no_such_command(word));
    }
  }

  bool choose(std::string_view name) {
    row_ = find_command(name);
    if (row_ != nullptr) command_.kind = row_->kind;
    return row_ != nullptr;
  }

  /// `shoal help COMMAND` is `shoal COMMAND --help`.
  void read_help_command() {
    command_.kind = Kind::kHelp;
    if (at_ == arguments_.size()) return;
    const std::string& word = arguments_[at_];
    const std::vector<std::string_view> known = first_words();
    if (std::find(known.begin(), known.end(), word) == known.end()) return fail(no_such_command(word));
    command_.help_topic = word == "help" ? std::string() : word;
    at_ = arguments_.size();
  }

  /// Options may stand before the second word.
  void read_options() {
    while (!failed_ && at_ < arguments_.size() && arguments_[at_].substr(0, 1) == "-" && arguments_[at_] != "--") {
      read_argument();
    }
  }

  void read_keys_command() {
    read_options();
    if (failed_) return;
    if (at_ == arguments_.size() || arguments_[at_] == "--")
      return fail("shoal keys needs one of list, install, use, remove");
    const std::string& word = arguments_[at_++];
    if (!choose("keys " + word)) {
      fail("there is no command " + in_quotes("keys " + word) + did_you_mean(nearest_of(word, kKeysCommands)));
    }
  }

  void read_config_command() {
    read_options();
    if (failed_) return;
    if (at_ == arguments_.size() || arguments_[at_] == "--")
      return fail("shoal config needs one of check, print, reference");
    const std::string& word = arguments_[at_++];
    if (word == "check") {
      command_.kind = Command::Kind::kConfigCheck;
    } else if (word == "print") {
      command_.kind = Command::Kind::kConfigPrint;
    } else if (word == "reference") {
      command_.kind = Command::Kind::kConfigReference;
    } else {
      fail("there is no command " + in_quotes("config " + word) + did_you_mean(nearest_of(word, kConfigCommands)));
    }
  }

  /// `shoal config print task` shows what `shoal task` would run with.
  [[nodiscard]] bool is_role_to_look_at(const std::string& word) const {
    const bool looks = command_.kind == Command::Kind::kConfigCheck || command_.kind == Command::Kind::kConfigPrint;
    return looks && !command_.role && role_named(word);
  }

  /// The value of the option at `at_`, either behind "=" or the next argument; moves behind it.
  bool take_value(std::string_view flag, std::string& out) {
    const std::string& argument = arguments_[at_++];
    if (argument.size() > flag.size()) {
      // Short options are written `-c FILE`; "=" belongs to long ones.
      out = argument.substr(flag.size() + 1);
    } else if (at_ < arguments_.size() && arguments_[at_].substr(0, 2) != "--") {
      out = arguments_[at_++];
    } else {
      fail(std::string(flag) + " needs a value after it");
      return false;
    }
    if (out.empty()) fail(std::string(flag) + " has an empty value; leave the flag out for the default");
    return !failed_;
  }

  void read_argument() {
    const std::string& argument = arguments_[at_];
    if (argument == "--") {
      ++at_;
      return take_rest("--");
    }
    if (is_role_to_look_at(argument)) {
      command_.role = role_named(argument);
      ++at_;
      return;
    }
    if (row_ != nullptr && !is_option(argument)) {
      // The word itself is not shown: it may be a key.
      if (words_.size() == row_->most) return fail("too many arguments; write " + std::string(row_->usage));
      words_.push_back(argument);
      ++at_;
      return;
    }
    if (argument.size() < 2 || argument[0] != '-') {
      const bool runs = command_.kind == Command::Kind::kRun;
      return fail("unexpected argument " + in_quotes(argument) +
                  (!runs || command_.role == Role::kProxy ? ""
                   : command_.role == Role::kSidecar      ? "; HAProxy's command goes after --"
                                                          : "; a worker's command goes after --"));
    }
    const std::string flag = argument.substr(0, argument.find('='));
    if (flag == "-h" || flag == "--help") {
      ++at_;
    } else if (flag == "-c" || flag == "--config") {
      std::string file;
      if (!take_value(flag, file)) return;
      if (!command_.file.empty()) return fail("-c is given twice; there is one settings file");
      command_.file = file;
    } else if (flag == "-o" || flag == "--output") {
      std::string format;
      if (!take_value(flag, format)) return;
      if (format != "json" && format != "text") return fail("-o " + in_quotes(format) + ": write -o json or -o text");
      command_.json = format == "json";
      output_given_ = true;
    } else if (const OptionRow* option = row_ == nullptr ? nullptr : find_option(*row_, flag); option != nullptr) {
      read_option(*option, flag);
    } else if (argument == "--print" && command_.kind == Kind::kRun) {
      ++at_;
      command_.prints_config = true;
    } else if (argument == "--replace" && command_.kind == Kind::kRun) {
      ++at_;
      command_.replaces = true;
    } else if (flag == "--worker") {
      if (argument != flag) return fail("--worker takes all that follows: write --worker COMMAND ARGS..., without =");
      ++at_;
      take_rest("--worker");
    } else {
      read_setting(flag);
    }
  }

  void read_option(const OptionRow& option, const std::string& flag) {
    if (option.turns_on != nullptr) {
      if (arguments_[at_++] != flag) return fail(flag + " takes no value");
      command_.*option.turns_on = true;
      return;
    }
    std::string value;
    if (!take_value(flag, value)) return;
    const std::string wrong = option.take_value(value, command_);
    if (!wrong.empty()) fail(flag + " " + in_quotes(value) + wrong);
  }

  /// Returns true if the word after a true-or-false flag is not its value: `shoal --local task`, `servers --local web`.
  [[nodiscard]] bool is_no_value(const std::string& flag, const std::string& word) const {
    return is_option(word) || role_named(word) || (row_ != nullptr && flag == "--local");
  }

  void read_setting(const std::string& flag) {
    if (flag == "--join-srv") {
      std::string name;
      if (take_value(flag, name)) add(*find_setting("gossip.join"), "srv:" + name, "--join-srv");
      return;
    }
    for (const Setting& setting : settings()) {
      if (flag_of(setting) != flag) continue;
      if (command_.role && !concerns_role(setting, *command_.role)) {
        const Role other = setting.concerns == Concerns::kTask    ? Role::kTask
                           : setting.concerns == Concerns::kProxy ? Role::kProxy
                                                                  : Role::kSidecar;
        return fail(flag + " is a setting of shoal " + std::string(to_text(other)) + " (" + std::string(setting.key) +
                    ") and has no effect in a " + std::string(to_text(*command_.role)));
      }
      const bool stands_alone =
          arguments_[at_] == flag && (at_ + 1 == arguments_.size() || is_no_value(flag, arguments_[at_ + 1]));
      if (setting.unit == kFalseOrTrue && stands_alone) {
        ++at_;
        return add(setting, "true", flag);
      }
      std::string value;
      if (take_value(flag, value)) add(setting, std::move(value), flag);
      return;
    }
    refuse_flag(flag);
  }

  void refuse_flag(const std::string& flag) {
    if (flag == long_flag_of(kUnsupportedKey)) {
      return fail(flag + ": " + std::string(kUnsupportedKey) + " " + kUnsupportedReason + "; leave the flag out",
                  kExitBadSettings);
    }
    for (const Setting& setting : settings()) {
      if (flag_of(setting).empty() && flag == long_flag_of(setting.key) && setting.key != "role" &&
          !variable_of(setting).empty())
        return fail("there is no flag " + flag + ": this setting has none; write " + std::string(setting.key) +
                    " in the file, or set the variable " + variable_of(setting));
    }
    if (row_ != nullptr) {
      std::vector<std::string_view> known = {"--config", "--output", "--help"};
      if (asks_running(command_.kind)) known.push_back("--control-socket");
      if (is_about_cluster(command_.kind)) known.insert(known.end(), {"--join", "--join-srv"});
      for (const std::string_view own : split(row_->options, ' ')) {
        if (own.starts_with("--")) known.push_back(own);
      }
      return fail("there is no flag " + flag + did_you_mean(nearest(flag, known)));
    }
    if (flag == "--role") return fail("--role is not a flag; write shoal sidecar or shoal task");
    std::vector<std::string> flags = {"--config", "--output", "--help", "--join-srv", "--print", "--replace"};
    for (const Setting& setting : settings()) {
      const std::string known = flag_of(setting);
      if (known.empty()) continue;
      if (flag == long_flag_of(setting.key)) return fail("there is no flag " + flag + did_you_mean(known));
      flags.push_back(known);
    }
    const std::vector<std::string_view> candidates(flags.begin(), flags.end());
    fail("there is no flag " + flag + did_you_mean(nearest(flag, candidates)));
  }

  void add(const Setting& setting, std::string value, const std::string& flag) {
    const bool list = setting.type == Type::kList || setting.type == Type::kTags || setting.type == Type::kServices;
    for (Given& given : command_.flags) {
      if (given.setting != &setting) continue;
      if (!list) return fail(flag + " is given twice; it takes one value");
      given.words.push_back(std::move(value));
      return;
    }
    Words words{value};
    if (setting.type == Type::kCommand) {
      const std::string wrong = words_from_text(setting, value, words);
      if (!wrong.empty()) return fail(flag + " " + in_quotes(value) + " " + wrong, kExitBadSettings);
    }
    command_.flags.push_back(Given{&setting, {}, std::move(words), Origin{Origin::Kind::kFlag, flag, 0}});
  }

  /// The command of the worker or of HAProxy: nothing behind it is shoal's. Where only the file knows the role, load()
  /// gives it to the right one.
  void take_rest(const std::string& marker) {
    Words words(arguments_.begin() + static_cast<std::ptrdiff_t>(at_), arguments_.end());
    at_ = arguments_.size();
    if (row_ != nullptr && marker == "--") {
      // A payload or a name that begins with a dash.
      for (std::string& word : words) words_.push_back(std::move(word));
      return;
    }
    // `--worker -- ./server` is what somebody writes who knows both forms.
    if (marker == "--worker" && !words.empty() && words[0] == "--") words.erase(words.begin());
    const bool sidecar = command_.role.value_or(Role::kTask) != Role::kTask;
    if (sidecar && marker == "--worker") return fail("--worker is a setting of shoal task (worker.command)");
    if (words.empty()) return fail("there is no command after " + marker);
    command_.flags.push_back(Given{find_setting(sidecar ? "haproxy.command" : "worker.command"),
                                   {},
                                   std::move(words),
                                   Origin{Origin::Kind::kFlag, marker == "--" ? kAfterDashes : marker, 0}});
  }

  void check_words() {
    if (words_.size() < row_->least || words_.size() > row_->most)
      return fail(words_.size() < row_->least ? "an argument is missing; write " + std::string(row_->usage)
                                              : "too many arguments; write " + std::string(row_->usage));
    for (const Given& given : command_.flags) {
      if (is_about_cluster(command_.kind) && is_for_joining(*given.setting)) continue;
      // --local is harmless here: these commands ask the shoal on this machine anyway.
      const bool is_for_asking = given.setting->key == "control.socket" || given.setting->key == "node.local";
      if (!asks_running(command_.kind) || !is_for_asking)
        return fail(given.origin.name + " does not apply to shoal " + topic_);
    }
    if (!asks_running(command_.kind) && !command_.file.empty()) return fail("-c does not apply to shoal " + topic_);
    if (!words_.empty() && words_[0].empty()) return fail("an empty argument; write " + std::string(row_->usage));
    if (const std::string wrong = row_->take_arguments(words_, command_); !wrong.empty()) fail(wrong);
  }

  void check_whole() {
    if (row_ != nullptr) return check_words();
    const bool reads_settings = command_.kind == Command::Kind::kRun || command_.kind == Command::Kind::kConfigCheck ||
                                command_.kind == Command::Kind::kConfigPrint;
    if (!reads_settings && (!command_.flags.empty() || !command_.file.empty())) {
      const std::string first = command_.flags.empty() ? std::string("-c") : command_.flags[0].origin.name;
      return fail(first + " does not apply to shoal " + (topic_ == "config" ? "config reference" : topic_));
    }
    if (command_.kind == Command::Kind::kRun && output_given_) {
      fail("-o does not apply here: the program writes logs; see --log-format");
    }
  }

  std::span<const std::string> arguments_;
  std::size_t at_ = 0;
  Command command_;
  const CommandRow* row_ = nullptr;  // Null: it runs a role, or is about settings.
  std::string topic_;
  std::vector<std::string> words_;
  bool output_given_ = false;
  std::optional<UsageError> failed_;
};

}  // namespace

bool asks_running(Command::Kind kind) {
  const auto has_kind = [kind](const CommandRow& row) { return row.kind == kind; };
  return kind != Kind::kKeygen && kind != Kind::kInstall &&
         std::any_of(command_rows().begin(), command_rows().end(), has_kind);
}

bool is_about_cluster(Command::Kind kind) {
  return asks_running(kind) && kind != Kind::kHealth && kind != Kind::kStatus && kind != Kind::kEvents;
}

std::variant<Command, UsageError> parse_command_line(std::span<const std::string> arguments) {
  return ArgumentWalk(arguments).run();
}

}  // namespace shoal::config
