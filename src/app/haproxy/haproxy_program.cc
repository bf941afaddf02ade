#include "app/haproxy/haproxy_program.h"

#include <utility>

#include "haproxy/config/config_source.h"
#include "reactor/system.h"
#include "task/worker_env.h"

namespace shoal::app {

reactor::SpawnOptions tool_command(std::vector<std::string> argv, std::span<const std::string> variables) {
  reactor::SpawnOptions command;
  command.argv = std::move(argv);
  command.env = task::inherited_environment(reactor::environment());
  reactor::set_variables(command.env, variables);
  return command;
}

reactor::SpawnOptions lego_command(std::vector<std::string> argv, std::span<const std::string> variables) {
  return tool_command(std::move(argv), variables);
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
