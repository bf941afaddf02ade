// Finds and runs this host's haproxy executable, and prepares the commands for other external tools.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "haproxy/config/config_check.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

struct HaproxyProgram {
  /// Finds the executable named in haproxy.command, or else searches PATH and the sbin directories. This call blocks,
  /// so use it only in CLI commands or during startup.
  [[nodiscard]] static HaproxyProgram find(const config::Haproxy& settings);

  std::string path;  // The path is empty if no executable was found.
  std::string version;
  bool has_lua = true;
  bool has_tls = true;
};

/// Returns the path of the socket of HAProxy's master under `shoal proxy`.
[[nodiscard]] inline std::string master_socket_of(const config::Config& config) {
  return config.proxy.dir + "/master.sock";
}

/// `haproxy -c` was measured at 0.8 s for 10,000 servers. The rest of this timeout allows for slow DNS lookups of
/// server names.
inline constexpr Duration kToolTimeout = 30s;

/// Names the environment variables that this process keeps from HAProxy and from every tool_command(). Only `shoal
/// proxy` withholds any, to protect the credentials that are meant for the ACME client lego.
void set_withheld_variables(std::vector<std::string> names);
[[nodiscard]] const std::vector<std::string>& withheld_variables();
/// Returns a variable (NAME=VALUE) for the environment of a child shoal, with which it withholds the same names.
[[nodiscard]] std::string withheld_variables_for_child();
/// Withholds the names that the parent process has handed over. Returns false if it has handed over no list.
[[nodiscard]] bool adopt_withheld_variables();

/// Returns our environment without the withheld variables, and without those meant for shoal itself.
[[nodiscard]] std::vector<std::string> haproxy_environment();

/// Returns the options for spawning a tool such as haproxy. The tool gets haproxy_environment(), overridden by
/// `variables` (NAME=VALUE).
[[nodiscard]] reactor::SpawnOptions tool_command(std::vector<std::string> argv,
                                                 std::span<const std::string> variables = {});

/// Returns the options for spawning the ACME client lego. Unlike HAProxy, it inherits the credentials of DNS providers.
[[nodiscard]] reactor::SpawnOptions lego_command(std::vector<std::string> argv,
                                                 std::span<const std::string> variables = {});

/// Starts `haproxy -c` in `process`.
void start_config_check(reactor::Subprocess& process, const haproxy::ConfigCheck& check,
                        reactor::Subprocess::Done done);
/// Runs `haproxy -c`, and blocks until it exits.
/// REQUIRES: no reactor::Reaper is collecting this process's children.
[[nodiscard]] reactor::ProcessResult run_config_check(const haproxy::ConfigCheck& check);

/// Returns the embedded script packaging/hold.lua, which makes requests wait while their backend has no usable server.
[[nodiscard]] std::string_view hold_script_text();

}  // namespace shoal::app
