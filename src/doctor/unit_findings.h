// Judges shoal's systemd units by the output of `systemctl show`. A unit that keeps failing has no process that could
// report the problem itself.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"

namespace shoal::doctor {

struct Unit {
  std::string name;  // The suffix ".service" is left out.
  std::string state;
  std::string sub_state;
  std::string result;
  std::int64_t main_pid = 0;
  std::int64_t restarts = 0;    // This counts the automatic restarts since an operator or the boot started the unit.
  std::int64_t status = 0;      // This is the exit code of the last main process, or the signal that has ended it.
  std::int64_t started_us = 0;  // The main process has started at this time of the monotonic clock.
  bool has_job = false;  // A unit that restarts is inactive while its job waits for the units that come before it.
};

/// Returns the command whose output parse_units reads.
[[nodiscard]] std::vector<std::string> units_command();
[[nodiscard]] std::vector<Unit> parse_units(std::string_view output);

/// Reports each unit that has failed or keeps restarting. `now_us` is the time of the monotonic clock.
[[nodiscard]] std::vector<admin::Finding> unit_findings(const std::vector<Unit>& units, std::int64_t now_us);

/// Adds the command that shows the unit's log to each finding that is about a node in `unit_of_node`, or comes from
/// one.
void name_units(const std::map<std::string, std::string>& unit_of_node, std::vector<admin::Finding>& findings);

}  // namespace shoal::doctor
