#include "cli/command_line.h"

#include <algorithm>
#include <utility>

#include "config/limits.h"
#include "config/text.h"
#include "config/values.h"
#include "config/words.h"

namespace shoal::cli {
namespace {

using config::Concerns;
using config::did_you_mean;
using config::Given;
using config::in_quotes;
using config::nearest;
using config::Origin;
using config::Role;
using config::role_named;
using config::Setting;
using config::Type;
using config::Words;

/// If two commands are equally near to `word`, one that needs neither operands nor a running shoal is suggested.
std::string no_such_command(CommandTable commands, const std::string& word) {
  if (word == "rollback") return "there is no command \"rollback\"; did you mean `shoal deploy BACKEND --rollback`?";
  std::vector<std::string_view> known;
  for (const bool wants_simple : {true, false}) {
    for (const Command* command : commands) {
      const bool is_simple = !command->asks_shoal() && command->operands.max == 0;
      if (command->is_listed() && is_simple == wants_simple) known.push_back(command->first_word());
    }
  }
  return "there is no command " + in_quotes(word) + did_you_mean(nearest(word, known));
}

/// What a process needs that joins the cluster only to ask.
bool is_for_joining(const Setting& setting) {
  return setting.key.starts_with("gossip.") || setting.key.starts_with("etcd.") || setting.key == "trust.token_file" ||
         setting.key == "trust.secret_file";
}

/// "-5%" is a bad value, not an unknown flag.
bool is_option(const std::string& argument) {
  return argument.size() >= 2 && argument[0] == '-' && (argument[1] < '0' || argument[1] > '9');
}

const Flag* find_flag(const Command& command, std::string_view name) {
  for (const Flag& flag : command.flags) {
    if (flag.name == name) return &flag;
  }
  return nullptr;
}

/// Reads argv from left to right. Once `failed_` is set nothing else is read.
class ArgumentWalk {
 public:
  ArgumentWalk(CommandTable commands, std::span<const std::string> arguments)
      : commands_(commands), arguments_(arguments) {
    choose("");
  }

  std::variant<Invocation, UsageError> run() {
    // --help anywhere before a worker's own words wins over any mistake: it is asked for by those who make mistakes.
    const bool help = wants_help();
    read_command();
    while (!failed_ && at_ < arguments_.size()) read_argument();
    if (help) {
      failed_.reset();
      out_ = {};
      choose("help");
      out_.operands = {topic_};
    }
    if (!failed_) has_operands() ? check_with_operands() : check_without_operands();
    if (!failed_) read_operands();
    if (failed_) return *failed_;
    return std::move(out_);
  }

 private:
  [[nodiscard]] const Command& command() const { return *out_.command; }
  [[nodiscard]] bool has_operands() const { return !command().usage.empty(); }
  [[nodiscard]] std::string usage() const { return std::string(command().usage); }

  void fail(const std::string& message, int exit_code = config::kExitUsage) {
    if (!failed_) failed_ = UsageError{exit_code, config::abridged(message), topic_};
  }

  [[nodiscard]] bool wants_help() const {
    for (const std::string& argument : arguments_) {
      if (argument == "--" || argument == "--worker") return false;
      if (argument == "--help" || argument == "-h") return true;
    }
    return false;
  }

  void read_command() {
    if (arguments_.empty())
      return fail("name a command or a settings file: shoal proxy, shoal task, shoal sidecar, shoal -c FILE");
    // Options of the whole program may stand before the command: shoal -c FILE config check.
    while (!failed_ && at_ < arguments_.size() && arguments_[at_].substr(0, 1) == "-" && arguments_[at_] != "--") {
      if (arguments_[at_] == "--version" || arguments_[at_] == "-v") {
        ++at_;
        choose("version");
        topic_ = "version";
        return;
      }
      read_argument();
    }
    if (failed_ || at_ >= arguments_.size() || arguments_[at_] == "--") return;
    const std::string& word = arguments_[at_++];
    const Command* const named = find_by_first_word(commands_, word);
    if (named == nullptr) return fail(no_such_command(commands_, word));
    if (word == "help") return read_help_command();
    topic_ = word;
    if (named->name != word) return read_subcommand();
    choose(word);
    out_.role = role_named(word);
  }

  void choose(std::string_view name) {
    out_.command = find_command(commands_, name);
    SHOAL_ASSERT(out_.command != nullptr);
    // The flags before the command's name were those of the nameless command, whose options only the roles share.
    if (command().scope != Scope::kRole) out_.options.reset();
  }

  /// `shoal help COMMAND` is `shoal COMMAND --help`.
  void read_help_command() {
    choose("help");
    if (at_ == arguments_.size()) return;
    const std::string& word = arguments_[at_];
    if (find_by_first_word(commands_, word) == nullptr) return fail(no_such_command(commands_, word));
    out_.operands = {word};
    at_ = arguments_.size();
  }

  /// Options may stand before the second word.
  void read_options() {
    while (!failed_ && at_ < arguments_.size() && arguments_[at_].substr(0, 1) == "-" && arguments_[at_] != "--") {
      read_argument();
    }
  }

  void read_subcommand() {
    read_options();
    if (failed_) return;
    const std::vector<std::string_view> known = subcommands_of(commands_, topic_);
    if (at_ == arguments_.size() || arguments_[at_] == "--") {
      std::string list;
      for (const std::string_view one : known) list.append(list.empty() ? "" : ", ").append(one);
      return fail("shoal " + topic_ + " needs one of " + list);
    }
    const std::string& word = arguments_[at_++];
    const std::string name = topic_ + " " + word;
    if (find_command(commands_, name) != nullptr) return choose(name);
    fail("there is no command " + in_quotes(name) + did_you_mean(nearest(word, known)));
  }

  /// `shoal config print task` shows what `shoal task` would run with.
  [[nodiscard]] bool is_role_to_look_at(const std::string& word) const {
    return command().scope == Scope::kSettings && !out_.role && role_named(word);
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
      out_.role = role_named(argument);
      ++at_;
      return;
    }
    if (has_operands() && !is_option(argument)) {
      // The word itself is not shown: it may be a key.
      if (out_.operands.size() == command().operands.max) return fail("too many arguments; write " + usage());
      out_.operands.push_back(argument);
      ++at_;
      return;
    }
    if (argument.size() < 2 || argument[0] != '-') {
      const bool runs = command().scope == Scope::kRole;
      return fail("unexpected argument " + in_quotes(argument) +
                  (!runs || out_.role == Role::kProxy ? ""
                   : out_.role == Role::kSidecar      ? "; HAProxy's command goes after --"
                                                      : "; a worker's command goes after --"));
    }
    const std::string flag = argument.substr(0, argument.find('='));
    if (flag == "-h" || flag == "--help") {
      ++at_;
    } else if (flag == "-c" || flag == "--config") {
      std::string file;
      if (!take_value(flag, file)) return;
      if (!out_.file.empty()) return fail("-c is given twice; there is one settings file");
      out_.file = file;
    } else if (flag == "-o" || flag == "--output") {
      std::string format;
      if (!take_value(flag, format)) return;
      if (format != "json" && format != "text") return fail("-o " + in_quotes(format) + ": write -o json or -o text");
      out_.json = format == "json";
      output_given_ = true;
    } else if (const Flag* own = find_flag(command(), has_operands() ? flag : argument); own != nullptr) {
      read_own_flag(*own, flag);
    } else if (flag == "--worker") {
      if (argument != flag) return fail("--worker takes all that follows: write --worker COMMAND ARGS..., without =");
      ++at_;
      take_rest("--worker");
    } else {
      read_setting(flag);
    }
  }

  void read_own_flag(const Flag& own, const std::string& flag) {
    std::string value;
    if (own.takes_value) {
      if (!take_value(flag, value)) return;
    } else if (arguments_[at_++] != flag) {
      return fail(flag + " takes no value");
    }
    const std::string wrong = own.read(value, out_.options);
    if (!wrong.empty()) fail(flag + " " + in_quotes(value) + wrong);
  }

  /// Returns true if the word after a true-or-false flag is not its value: `shoal --local task`, `servers --local web`.
  [[nodiscard]] bool is_no_value(const std::string& flag, const std::string& word) const {
    return is_option(word) || role_named(word) || (has_operands() && flag == "--local");
  }

  void read_setting(const std::string& flag) {
    const bool means_port = flag == "--port" || flag == "-p";
    if (means_port && out_.role == Role::kTask) return fail("there is no flag " + flag + did_you_mean("--listen"));
    if ((means_port || flag == "--listen") && out_.role == Role::kProxy) {
      return fail("shoal proxy has no flag " + flag + did_you_mean("--proxy-http"));
    }
    if (flag == "--token") {
      return fail("there is no flag --token, because other users could read it; set SHOAL_TOKEN, or use --token-file");
    }
    if (flag == "--join-srv") {
      std::string name;
      if (take_value(flag, name)) add(*config::find_setting("gossip.join"), "srv:" + name, "--join-srv");
      return;
    }
    for (const Setting& setting : config::settings()) {
      if (flag_of(setting) != flag) continue;
      if (out_.role && !concerns_role(setting, *out_.role)) {
        const Role other = setting.concerns == Concerns::kTask    ? Role::kTask
                           : setting.concerns == Concerns::kProxy ? Role::kProxy
                                                                  : Role::kSidecar;
        return fail(flag + " is a setting of shoal " + std::string(to_text(other)) + " (" + std::string(setting.key) +
                    ") and has no effect in a " + std::string(to_text(*out_.role)));
      }
      const bool stands_alone =
          arguments_[at_] == flag && (at_ + 1 == arguments_.size() || is_no_value(flag, arguments_[at_ + 1]));
      if (setting.unit == config::kFalseOrTrue && stands_alone) {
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
    for (const Setting& setting : config::settings()) {
      if (flag_of(setting).empty() && flag == config::long_flag_of(setting.key) && setting.key != "role" &&
          !variable_of(setting).empty())
        return fail("there is no flag " + flag + ": this setting has none; write " + std::string(setting.key) +
                    " in the file, or set the variable " + variable_of(setting));
    }
    if (has_operands()) {
      std::vector<std::string_view> known = {"--config", "--output", "--help"};
      if (command().asks_shoal()) known.push_back("--control-socket");
      if (command().scope == Scope::kCluster) known.insert(known.end(), {"--join", "--join-srv"});
      for (const Flag& own : command().flags) {
        if (own.name.starts_with("--")) known.push_back(own.name);
      }
      return fail("there is no flag " + flag + did_you_mean(nearest(flag, known)));
    }
    if (flag == "--role") return fail("--role is not a flag; write shoal sidecar or shoal task, or shoal proxy");
    std::vector<std::string> flags = {"--config", "--output", "--help", "--join-srv"};
    for (const Flag& own : find_command(commands_, "")->flags) flags.emplace_back(own.name);
    for (const Setting& setting : config::settings()) {
      const std::string known = flag_of(setting);
      if (known.empty()) continue;
      if (flag == config::long_flag_of(setting.key)) return fail("there is no flag " + flag + did_you_mean(known));
      flags.push_back(known);
    }
    const std::vector<std::string_view> candidates(flags.begin(), flags.end());
    fail("there is no flag " + flag + did_you_mean(nearest(flag, candidates)));
  }

  void add(const Setting& setting, std::string value, const std::string& flag) {
    const bool list = setting.type == Type::kList || setting.type == Type::kTags || setting.type == Type::kServices;
    for (Given& given : out_.flags) {
      if (given.setting != &setting) continue;
      if (!list) return fail(flag + " is given twice; it takes one value");
      given.words.push_back(std::move(value));
      return;
    }
    Words words{value};
    if (setting.type == Type::kCommand) {
      const std::string wrong = words_from_text(setting, value, words);
      if (!wrong.empty()) return fail(flag + " " + in_quotes(value) + " " + wrong, config::kExitBadSettings);
    }
    out_.flags.push_back(Given{&setting, {}, std::move(words), Origin{Origin::Kind::kFlag, flag, 0}});
  }

  /// The command of the worker or of HAProxy: nothing behind it is shoal's. Where only the file knows the role, load()
  /// gives it to the right one.
  void take_rest(const std::string& marker) {
    Words words(arguments_.begin() + static_cast<std::ptrdiff_t>(at_), arguments_.end());
    at_ = arguments_.size();
    if (command().operands.takes_program && marker == "--") {
      if (words.empty() || words[0].empty()) return fail("there is no command after --");
      out_.program = std::move(words);
      return;
    }
    if (has_operands() && marker == "--") {
      // A payload or a name that begins with a dash.
      for (std::string& word : words) out_.operands.push_back(std::move(word));
      return;
    }
    // `--worker -- ./server` is what somebody writes who knows both forms.
    if (marker == "--worker" && !words.empty() && words[0] == "--") words.erase(words.begin());
    const bool sidecar = out_.role.value_or(Role::kTask) != Role::kTask;
    if (sidecar && marker == "--worker") return fail("--worker is a setting of shoal task (worker.command)");
    if (words.empty()) return fail("there is no command after " + marker);
    out_.flags.push_back(Given{config::find_setting(sidecar ? "haproxy.command" : "worker.command"),
                               {},
                               std::move(words),
                               Origin{Origin::Kind::kFlag, marker == "--" ? config::kAfterDashes : marker, 0}});
  }

  void check_with_operands() {
    if (out_.operands.size() < command().operands.min || out_.operands.size() > command().operands.max)
      return fail(out_.operands.size() < command().operands.min ? "an argument is missing; write " + usage()
                                                                : "too many arguments; write " + usage());
    for (const Given& given : out_.flags) {
      if (command().scope == Scope::kCluster && is_for_joining(*given.setting)) continue;
      // --local is harmless here: these commands ask the shoal on this machine anyway.
      const bool is_for_asking = given.setting->key == "control.socket" || given.setting->key == "node.local";
      if (!command().asks_shoal() || !is_for_asking)
        return fail(given.origin.name + " does not apply to shoal " + topic_);
    }
    if (!command().asks_shoal() && !out_.file.empty()) return fail("-c does not apply to shoal " + topic_);
    if (!out_.operands.empty() && out_.operands[0].empty()) return fail("an empty argument; write " + usage());
  }

  void check_without_operands() {
    const bool reads_settings = command().scope != Scope::kLocal;
    if (!reads_settings && (!out_.flags.empty() || !out_.file.empty())) {
      const std::string first = out_.flags.empty() ? std::string("-c") : out_.flags[0].origin.name;
      return fail(first + " does not apply to shoal " + std::string(topic_.empty() ? "" : command().name));
    }
    if (command().scope == Scope::kRole && output_given_) {
      fail("-o does not apply here: the program writes logs; see --log-format");
    }
  }

  void read_operands() {
    if (command().operands.read == nullptr) return;
    if (const std::string wrong = command().operands.read(out_); !wrong.empty()) fail(wrong);
  }

  CommandTable commands_;
  std::span<const std::string> arguments_;
  std::size_t at_ = 0;
  Invocation out_;
  std::string topic_;  // --help shows the help for this first word; if it is empty, the overview.
  bool output_given_ = false;
  std::optional<UsageError> failed_;
};

}  // namespace

std::variant<Invocation, UsageError> parse_command_line(CommandTable commands, std::span<const std::string> arguments) {
  return ArgumentWalk(commands, arguments).run();
}

}  // namespace shoal::cli
