#include "doctor/unit_findings.h"

#include <charconv>
#include <optional>

#include "base/words.h"
#include "config/exit_codes.h"

namespace shoal::doctor {
namespace {

// A unit that runs is reported if systemd has restarted it repeatedly, and for the last time less than a minute ago.
constexpr std::int64_t kRestartsOfLoop = 2;
constexpr std::int64_t kSettledSeconds = 60;

std::int64_t property_number(std::string_view text) {
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number < 0 ? 0 : number;
}

std::string journal_command(const std::string& unit) {
  // The backslash of an escape such as \x2d is the only letter of a unit's name that a shell would change.
  return "`journalctl -u " + (unit.find('\\') == std::string::npos ? unit : "'" + unit + "'") + "`";
}

std::string last_end_of(const Unit& unit) {
  const std::string status = std::to_string(unit.status);
  if (unit.result == "signal" && unit.status == 0) return "a signal has ended one of its commands, such as a reload";
  if (unit.result == "signal" || unit.result == "core-dump") return "it was killed by signal " + status;
  if (unit.result == "exit-code" || unit.result == "success") return "it exited with status " + status;
  return "systemd gives the cause as " + unit.result;
}

std::optional<admin::Finding> judge_unit(const Unit& unit, std::int64_t now_us) {
  const bool is_task = unit.name.starts_with("shoal-task@");
  admin::Finding out{unit.name, "",
                     is_task ? "its task gets no requests" : "HAProxy is down, or does not learn of changes",
                     "see why with " + journal_command(unit.name), admin::kError};
  const std::string restarts = "; restarts so far: " + std::to_string(unit.restarts);
  const std::int64_t age = (now_us - unit.started_us) / 1'000'000;
  if (unit.state == "failed") {
    out.seen = "the unit has failed: " + last_end_of(unit);
    out.fix += ", then start the unit again, or dismiss it with `systemctl reset-failed`";
  } else if (unit.sub_state.starts_with("auto-restart")) {
    out.seen = "the unit is down and waits for its restart: " + last_end_of(unit) + restarts;
  } else if ((unit.state == "activating" || (unit.state == "inactive" && unit.has_job)) && unit.restarts > 0) {
    out.seen = "the unit has ended, and is starting again" + restarts;
  } else if (unit.state != "inactive" && unit.restarts >= kRestartsOfLoop && age < kSettledSeconds) {
    out.seen = "the unit keeps ending, and was last restarted " + std::to_string(age) + " s ago" + restarts;
    out.matters = "requests may fail each time";
    out.severity = admin::kWarning;
  } else {
    return std::nullopt;
  }
  if (unit.result == "exit-code" && unit.status == config::kExitBadSettings) out.seen += "; its settings are invalid";
  return out;
}

}  // namespace

std::vector<std::string> units_command() {
  return {"systemctl",
          "show",
          "--no-pager",
          "--property=Job",
          "--property=Id,ActiveState,SubState,Result,MainPID,NRestarts,ExecMainStatus,ExecMainStartTimestampMonotonic",
          "shoal-proxy.service",
          "shoal-sidecar.service",
          "shoal-task@*.service"};
}

std::vector<Unit> parse_units(std::string_view output) {
  std::vector<Unit> units(1);
  while (!output.empty()) {
    std::string_view value = take_until(output, '\n');
    if (value.empty()) units.emplace_back();  // An empty line separates two units.
    const std::string_view key = take_until(value, '=');
    Unit& unit = units.back();
    if (key == "Id") unit.name = value.substr(0, value.rfind(".service"));
    if (key == "ActiveState") unit.state = value;
    if (key == "SubState") unit.sub_state = value;
    if (key == "Job") unit.has_job = property_number(value) > 0;
    if (key == "Result") unit.result = value;
    if (key == "MainPID") unit.main_pid = property_number(value);
    if (key == "NRestarts") unit.restarts = property_number(value);
    if (key == "ExecMainStatus") unit.status = property_number(value);
    if (key == "ExecMainStartTimestampMonotonic") unit.started_us = property_number(value);
  }
  std::erase_if(units, [](const Unit& unit) { return unit.name.empty(); });
  return units;
}

std::vector<admin::Finding> unit_findings(const std::vector<Unit>& units, std::int64_t now_us) {
  std::vector<admin::Finding> out;
  for (const Unit& unit : units) {
    if (std::optional<admin::Finding> finding = judge_unit(unit, now_us)) out.push_back(std::move(*finding));
  }
  return out;
}

void name_units(const std::map<std::string, std::string>& unit_of_node, std::vector<admin::Finding>& findings) {
  for (admin::Finding& finding : findings) {
    auto found = unit_of_node.find(finding.about);
    if (found == unit_of_node.end()) found = unit_of_node.find(finding.node);
    if (found == unit_of_node.end() || finding.intended) continue;
    finding.fix += (finding.fix.empty() ? "" : "; ") + ("the log is in " + journal_command(found->second));
  }
}

}  // namespace shoal::doctor
