// These functions find and run the HAProxy program on this host, and the tools around it.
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
  /// That of haproxy.command, or one in PATH or an sbin. It blocks, so it is for commands and for the start.
  [[nodiscard]] static HaproxyProgram find(const config::Haproxy& settings);

  std::string path;  // Empty: there is none.
  std::string version;
  bool has_lua = true;
  bool has_tls = true;
};

/// `haproxy -c` takes a second for 10,000 servers, and longer if it has names to resolve.
inline constexpr Duration kToolTimeout = 30s;

/// Returns how to run a tool such as haproxy or lego. It inherits the environment that a worker would, with `variables`
/// (NAME=VALUE) on top.
[[nodiscard]] reactor::SpawnOptions tool_command(std::vector<std::string> argv,
                                                 std::span<const std::string> variables = {});

/// Starts `haproxy -c` in `process`.
void start_config_check(reactor::Subprocess& process, const haproxy::ConfigCheck& check,
                        reactor::Subprocess::Done done);
/// Runs `haproxy -c`, and blocks until it has ended. REQUIRES: the process has no Reaper.
[[nodiscard]] reactor::ProcessResult run_config_check(const haproxy::ConfigCheck& check);

/// packaging/hold.lua
[[nodiscard]] std::string_view hold_script_text();

}  // namespace shoal::app
