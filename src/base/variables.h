// Reads lists of environment variables, in which each entry is NAME=VALUE.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "base/words.h"

namespace shoal {

using Variables = std::span<const std::string>;

[[nodiscard]] inline std::string_view variable_name(std::string_view variable) {
  return variable.substr(0, variable.find('='));
}

/// Returns the value of a variable, or an empty string.
[[nodiscard]] inline std::string_view variable_in(Variables variables, std::string_view name) {
  for (const std::string_view variable : variables) {
    if (variable_name(variable) == name) return variable.substr(std::min(name.size() + 1, variable.size()));
  }
  return {};
}

/// Returns true if systemd or a shell sets this variable for each process, so that a unit's reload command may have
/// another value than its main process. The directories belong here because a running process cannot get others.
[[nodiscard]] inline bool is_variable_of_one_process(std::string_view name) {
  std::string_view rest =
      "MAINPID MAINPIDFDID MANAGERPID MANAGERPIDFDID SYSTEMD_EXEC_PID INVOCATION_ID DEBUG_INVOCATION JOURNAL_STREAM "
      "LOG_NAMESPACE NOTIFY_SOCKET WATCHDOG_PID WATCHDOG_USEC LISTEN_PID LISTEN_PIDFDID LISTEN_FDS LISTEN_FDNAMES "
      "FDSTORE MEMORY_PRESSURE_WATCH MEMORY_PRESSURE_WRITE TRIGGER_UNIT TRIGGER_PATH TRIGGER_TIMER_REALTIME_USEC "
      "TRIGGER_TIMER_MONOTONIC_USEC CREDENTIALS_DIRECTORY STATE_DIRECTORY CACHE_DIRECTORY LOGS_DIRECTORY "
      "RUNTIME_DIRECTORY CONFIGURATION_DIRECTORY PWD OLDPWD SHLVL _";
  while (!rest.empty()) {
    if (take_word(rest) == name) return true;
  }
  return false;
}

/// Returns true unless the two environments come from different runs of a systemd unit, or only one from a unit.
[[nodiscard]] inline bool are_of_same_unit(Variables one, Variables other) {
  return variable_in(one, "INVOCATION_ID") == variable_in(other, "INVOCATION_ID");
}

}  // namespace shoal
