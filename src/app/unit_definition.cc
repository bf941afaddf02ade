#include "app/unit_definition.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "base/words.h"
#include "cli/command_line.h"
#include "config/limits.h"
#include "reactor/fs/file.h"
#include "reactor/fs/root_only.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {
namespace {

// systemd answers nothing during a daemon-reload, which can take many seconds on a busy machine.
constexpr Duration kSystemctlWait = 60s;

std::string_view text_between(std::string_view text, std::string_view begin, std::string_view end) {
  const std::size_t at = text.find(begin);
  if (at == std::string_view::npos) return {};
  text.remove_prefix(at + begin.size());
  return text.substr(0, text.find(end));
}

/// Replaces a whole word $NAME, and each ${NAME}, as systemd does.
std::string with_variables(std::string_view word, Variables variables) {
  if (word.starts_with('$') && !word.starts_with("${")) return std::string(variable_in(variables, word.substr(1)));
  std::string out;
  for (std::size_t at = 0; (at = word.find("${")) != std::string_view::npos;) {
    out.append(word.substr(0, at));
    word.remove_prefix(at + 2);
    out.append(variable_in(variables, take_until(word, '}')));
  }
  return out.append(word);
}

/// Returns the words between the program shoal and the worker's command. A wrapper may precede the program.
std::string_view flags_of_shoal(std::string_view command) {
  for (std::string_view word; !(word = take_word(command)).empty();) {
    if (word == "shoal" || word.ends_with("/shoal")) break;
  }
  return command.substr(0, command.find(" -- "));
}

/// `systemctl show` drops the quotes around an argument. So a word that follows a flag's value continues that value.
std::vector<std::string> arguments_in(std::string_view line) {
  std::vector<std::string> out;
  bool is_in_value = false;
  for (std::string_view word; !(word = take_word(line)).empty();) {
    const bool is_flag = word.starts_with('-');
    if (is_in_value && !is_flag && word != "task" && word != "proxy" && word != "sidecar") {
      out.back().append(" ").append(word);
      continue;
    }
    is_in_value = is_flag ? word.find('=') != std::string_view::npos : !out.empty() && out.back().starts_with('-');
    out.emplace_back(word);
  }
  return out;
}

std::optional<cli::Invocation> invocation_in(std::string_view flags, Variables variables, cli::CommandTable commands) {
  std::string line;
  while (!flags.empty()) line += with_variables(take_word(flags), variables) + " ";
  auto parsed = cli::parse_command_line(commands, arguments_in(line));
  auto* const invocation = std::get_if<cli::Invocation>(&parsed);
  if (invocation == nullptr || invocation->command->scope != cli::Scope::kRole) return std::nullopt;
  return std::move(*invocation);
}

/// The settings of shoal-task@web and shoal-proxy are web.toml and proxy.toml.
std::string usual_file_of(const std::string& unit) {
  const std::size_t at = unit.find('@');
  const std::string name = unit.substr((at != std::string::npos ? at : unit.find('-')) + 1);
  return "/etc/shoal/" + name.substr(0, name.rfind(".service")) + ".toml";
}

}  // namespace

Result<std::string> systemctl(std::vector<std::string> arguments) {
  reactor::SpawnOptions command;
  command.argv = std::move(arguments);
  command.argv.insert(command.argv.begin(), "systemctl");
  command.env = {"PATH=/usr/bin:/bin:/run/current-system/sw/bin", "LC_ALL=C"};
  command.without_stdin = true;
  reactor::ProcessResult result = reactor::run_to_end(std::move(command), kSystemctlWait);
  if (result.succeeded()) return std::move(result.output);
  return Error{0, "systemctl has failed: " + (result.timed_out ? "it does not answer" : result.output)};
}

config::Sources sources_of_file(const std::string& file, Variables variables) {
  config::Sources out;
  out.file_name = file;
  out.environment = variables;
  out.role_needed = false;
  if (file.empty()) return out;
  if (Result<std::string> text = reactor::read_file(file, config::kFileBytesMax); text.ok()) {
    out.file_text = std::move(text.value());
  } else {
    out.file_error = text.error().message;
  }
  return out;
}

Result<UnitDefinition> UnitDefinition::of(const std::string& unit, Variables variables, cli::CommandTable commands) {
  const Result<std::string> shown =
      systemctl({"show", "--property=ExecStart,EnvironmentFiles,Wants,DropInPaths", "--", unit});
  if (!shown.ok()) return shown.error();
  UnitDefinition out;
  // A script that starts shoal hides its flags, and is taken to use the usual file.
  out.invocation_.file = usual_file_of(unit);
  bool wants_user = false;
  bool has_user = false;
  for (std::string_view rest = shown.value(); !rest.empty();) {
    std::string_view value = take_until(rest, '\n');
    const std::string_view key = take_until(value, '=');
    if (key == "EnvironmentFiles") out.environment_files_.emplace_back(value.substr(0, value.rfind(" (ignore_errors")));
    if (key == "Wants") wants_user = value.find("shoal-task-user@") != std::string_view::npos;
    if (key == "DropInPaths") has_user = value.find("/00-shoal-user.conf") != std::string_view::npos;
    if (key != "ExecStart") continue;
    const std::string_view flags = flags_of_shoal(text_between(value, "argv[]=", " ; ignore_errors="));
    out.has_variable_in_command_ = flags.find('$') != std::string_view::npos;
    if (auto invocation = invocation_in(flags, variables, commands)) out.invocation_ = std::move(*invocation);
  }
  out.lacks_own_user_ = wants_user && !has_user;
  return out;
}

config::Sources UnitDefinition::sources(Variables variables) const {
  config::Sources out = sources_of_file(invocation_.file, variables);
  out.flags = invocation_.flags;
  out.role = invocation_.role;
  return out;
}

std::string UnitDefinition::file_open_to_others(const config::Loaded& loaded) const {
  const auto is_open = [](const std::string& path) { return !reactor::part_open_to_others(path).empty(); };
  if (!invocation_.file.empty() && is_open(invocation_.file)) return invocation_.file;
  // An application may own a file of its variables, as long as no variable describes the task's services.
  const bool has_services_in_variables =
      std::any_of(loaded.values.begin(), loaded.values.end(), [](const config::Given& value) {
        const bool is_of_service =
            value.setting->scope == config::SettingScope::kService || value.setting->key == "task.service";
        return is_of_service && value.origin.kind == config::Origin::Kind::kEnvironment;
      });
  // A flag's route options are merged with those of a variable, and then hide their origin.
  const config::Given* const options = loaded.value_of("task.route_option");
  const bool may_hide_variable = options != nullptr && options->origin.kind == config::Origin::Kind::kFlag;
  if (!has_services_in_variables && !has_variable_in_command_ && !may_hide_variable) return {};
  const auto open = std::find_if(environment_files_.begin(), environment_files_.end(), is_open);
  return open == environment_files_.end() ? "" : *open;
}

}  // namespace shoal::app
