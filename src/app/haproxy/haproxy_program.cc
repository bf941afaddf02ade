#include "app/haproxy/haproxy_program.h"

#include <algorithm>
#include <utility>

#include "base/words.h"
#include "haproxy/config/config_source.h"
#include "reactor/system.h"
#include "task/worker_env.h"

namespace shoal::app {
namespace {

// The value lists names, each followed by "=", which no name can contain. A name that begins with SHOAL_ would be
// reported as a misspelled setting.
constexpr const char* kWithheldListVariable = "_SHOAL_WITHHELD";

std::vector<std::string>& withheld_names() {
  static std::vector<std::string> names;
  return names;
}

std::vector<std::string> inherited_without(std::span<const std::string> names) {
  std::vector<std::string> environment = task::inherited_environment(reactor::environment());
  std::erase_if(environment, [names](std::string_view variable) {
    const std::string_view name = take_until(variable, '=');
    return name == kWithheldListVariable || std::find(names.begin(), names.end(), name) != names.end();
  });
  return environment;
}

reactor::SpawnOptions command_with(std::vector<std::string> argv, std::vector<std::string> environment,
                                   std::span<const std::string> variables) {
  reactor::SpawnOptions command;
  command.argv = std::move(argv);
  command.env = std::move(environment);
  reactor::set_variables(command.env, variables);
  return command;
}

}  // namespace

void set_withheld_variables(std::vector<std::string> names) { withheld_names() = std::move(names); }

const std::vector<std::string>& withheld_variables() { return withheld_names(); }

std::string withheld_variables_for_child() {
  std::string variable = std::string(kWithheldListVariable) + "=";
  for (const std::string& name : withheld_names()) variable.append(name) += '=';
  return variable;
}

bool adopt_withheld_variables() {
  const std::optional<std::string_view> list = reactor::environment_variable(kWithheldListVariable);
  if (!list) return false;
  withheld_names().clear();
  for (std::string_view rest = *list; !rest.empty();) withheld_names().emplace_back(take_until(rest, '='));
  return true;
}

std::vector<std::string> haproxy_environment() { return inherited_without(withheld_names()); }

reactor::SpawnOptions tool_command(std::vector<std::string> argv, std::span<const std::string> variables) {
  return command_with(std::move(argv), haproxy_environment(), variables);
}

reactor::SpawnOptions lego_command(std::vector<std::string> argv, std::span<const std::string> variables) {
  return command_with(std::move(argv), inherited_without({}), variables);
}

void start_config_check(reactor::Subprocess& process, const haproxy::ConfigCheck& check,
                        reactor::Subprocess::Done done) {
  process.start(tool_command(check.argv(), check.variables), kToolTimeout, std::move(done));
}

reactor::ProcessResult run_config_check(const haproxy::ConfigCheck& check) {
  return reactor::run_to_end(tool_command(check.argv(), check.variables), kToolTimeout);
}

HaproxyProgram HaproxyProgram::find(const config::Haproxy& settings) {
  constexpr std::string_view kBeforeVersion = "roxy version ";
  std::vector<std::string> paths = {"haproxy", "/usr/local/sbin/haproxy", "/usr/sbin/haproxy"};
  if (const auto own = haproxy::haproxy_in_command(settings.command); !own.empty()) paths = {own.front()};
  for (const std::string& path : paths) {
    const std::string said = reactor::run_to_end(tool_command({path, "-vv"}), kToolTimeout).output;
    const std::size_t at = said.find(kBeforeVersion);
    if (at == std::string::npos) continue;
    const std::size_t begin = at + kBeforeVersion.size();
    return {path, said.substr(begin, said.find_first_of(" \n", begin) - begin), said.find(" -LUA") == std::string::npos,
            said.find(" +OPENSSL") != std::string::npos};
  }
  return {};
}

}  // namespace shoal::app
