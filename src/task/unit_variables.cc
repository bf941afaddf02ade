#include "task/unit_variables.h"

#include <algorithm>
#include <utility>

#include "base/words.h"

namespace shoal::task {
namespace {

// systemd or a shell sets these for each process. The directories and the user belong here because a running task
// cannot get others.
constexpr std::string_view kVariablesOfOneProcess =
    "MAINPID MAINPIDFDID SYSTEMD_EXEC_PID INVOCATION_ID DEBUG_INVOCATION JOURNAL_STREAM LOG_NAMESPACE NOTIFY_SOCKET "
    "WATCHDOG_PID WATCHDOG_USEC LISTEN_PID LISTEN_PIDFDID LISTEN_FDS LISTEN_FDNAMES FDSTORE MEMORY_PRESSURE_WATCH "
    "MEMORY_PRESSURE_WRITE TRIGGER_UNIT TRIGGER_PATH TRIGGER_TIMER_REALTIME_USEC TRIGGER_TIMER_MONOTONIC_USEC "
    "CREDENTIALS_DIRECTORY STATE_DIRECTORY CACHE_DIRECTORY LOGS_DIRECTORY RUNTIME_DIRECTORY CONFIGURATION_DIRECTORY "
    "PWD OLDPWD SHLVL _";

std::string_view name_of_variable(std::string_view variable) { return variable.substr(0, variable.find('=')); }

bool is_of_one_process(std::string_view name) {
  for (std::string_view rest = kVariablesOfOneProcess; !rest.empty();) {
    if (take_word(rest) == name) return true;
  }
  return false;
}

}  // namespace

std::string_view variable_in(std::span<const std::string> variables, std::string_view name) {
  for (const std::string_view variable : variables) {
    if (name_of_variable(variable) == name) return variable.substr(std::min(name.size() + 1, variable.size()));
  }
  return {};
}

UnitVariables::Merged UnitVariables::merge(std::span<const std::string> of_task, std::span<const std::string> of_unit,
                                           bool replaces) {
  Merged out;
  std::set<std::string, std::less<>> names;
  for (const std::string& variable : of_unit) {
    const std::string_view name = name_of_variable(variable);
    if (name.size() == variable.size() || is_of_one_process(name)) continue;
    if (names.emplace(name).second) out.variables.push_back(variable);
  }
  std::set<std::string, std::less<>> set_by_unit = names;
  for (const std::string& variable : of_task) {
    const std::string_view name = name_of_variable(variable);
    if (names.contains(name)) continue;
    if (is_of_one_process(name)) {
      out.variables.push_back(variable);
    } else if (set_by_unit_.contains(name)) {
      set_by_unit.emplace(name);  // This reload may fail, and the next one must still know.
    } else if (!replaces) {
      out.variables.push_back(variable);
      out.kept.emplace_back(name);
    }
  }
  set_by_unit_ = std::move(set_by_unit);
  return out;
}

}  // namespace shoal::task
