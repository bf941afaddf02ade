#include "app/doctor/unit_survey.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "app/common/host_proxy.h"
#include "base/words.h"
#include "config/environment_file.h"
#include "config/limits.h"
#include "doctor/shared_secrets.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/loop.h"
#include "reactor/process/process_info.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {
namespace {

admin::Finding no_tokens_finding(const std::string& unit) {
  return {unit, "it requires no tokens", "any task can take another's routes, or stop its tasks",
          "if the services do not trust each other, see docs/security.md", admin::kInfo};
}

config::EnvironmentFile variables_in_file(const std::string& path) {
  const Result<std::string> bytes = reactor::read_file(path, config::kFileBytesMax);
  return config::parse_environment_file(bytes.ok() ? bytes.value() : "");
}

/// Reports a task that has a token from root, but would get none at its next start.
void check_next_start(const std::string& unit, const std::string& name, std::vector<admin::Finding>& out) {
  if (!variables_in_file(variables_path_of(unit + ".service")).variables.contains(kHeldTokenVariable)) return;
  auto variables = variables_in_file("/etc/shoal/" + name + ".env").variables;
  variables.merge(variables_in_file("/etc/shoal/shoal.env").variables);
  reactor::SpawnOptions command;
  command.argv = {"/proc/self/exe", "__unit", "check-task", unit + ".service"};
  for (const auto& [key, variable] : variables) {
    if (key.starts_with("SHOAL_")) command.env.push_back(key + "=" + variable.value);
  }
  command.without_stdin = true;
  const reactor::ProcessResult result = reactor::run_to_end(std::move(command), 5s);
  // The step prints "shoal: FAULT; FIX".
  std::string_view rest = result.output;
  if (result.succeeded() || result.timed_out || take_word(rest) != "shoal:") return;
  const std::string fault(trimmed(take_until(rest, ';')));
  out.push_back({unit, "the unit would not start again: " + fault, "its next restart or boot takes the service down",
                 std::string(trimmed(take_until(rest, '\n'))), admin::kWarning});
}

}  // namespace

UnitSurvey::UnitSurvey() {
  // The first directory exists if systemd has booted this host, and every shipped unit needs a file in the second.
  if (!reactor::owner_of("/run/systemd/system") || !reactor::owner_of("/etc/shoal")) return;
  reactor::SpawnOptions command;
  command.argv = doctor::units_command();
  command.env = {"PATH=/usr/bin:/bin:/run/current-system/sw/bin", "LC_ALL=C"};
  command.without_stdin = true;
  const reactor::ProcessResult result = reactor::run_to_end(std::move(command), 5s);
  if (!result.succeeded()) {
    const std::string why = result.timed_out ? "it does not answer" : result.output.substr(0, result.output.find('\n'));
    findings_.push_back({"systemd", "it cannot be asked: " + why, "shoal's units were not checked",
                         "run `shoal doctor` as root, or `systemctl status 'shoal*'`", admin::kInfo});
    return;
  }
  units_ = doctor::parse_units(result.output);
  const Duration now = reactor::Loop().now() - Instant{};  // The loop and systemd both use CLOCK_MONOTONIC.
  findings_ = doctor::unit_findings(units_, std::chrono::duration_cast<std::chrono::microseconds>(now).count());
  check_protection();
  check_variables("shoal");
  for (const doctor::Unit& unit : units_) {
    // The files of shoal-task@web and shoal-proxy are web.env and proxy.env.
    const std::size_t at = unit.name.find('@');
    check_variables(unit.name.substr((at != std::string::npos ? at : unit.name.find('-')) + 1));
    if (at != std::string::npos) check_next_start(unit.name, unit.name.substr(at + 1), findings_);
    if (unit.name == "shoal-sidecar" && unit.main_pid > 0 && reactor::owner_of(kTrustingSidecarFile)) {
      findings_.push_back(no_tokens_finding(unit.name));
    }
  }
}

void UnitSurvey::check_protection() {
  const auto is_proxy = [](const doctor::Unit& unit) { return unit.name == "shoal-proxy" && unit.main_pid > 0; };
  if (std::none_of(units_.begin(), units_.end(), is_proxy)) return;
  const Result<std::string> bytes = reactor::read_file(variables_path_of("shoal-proxy.service"), config::kFileBytesMax);
  if (!bytes.ok() && bytes.error().code != ENOENT) return;  // Only root can read the file.
  auto variables = config::parse_environment_file(bytes.ok() ? bytes.value() : "").variables;
  const std::string& protection = variables[kProtectionVariable].value;
  if (protection == kProtectionOn) return;
  admin::Finding& finding = findings_.emplace_back(no_tokens_finding("shoal-proxy"));
  if (protection == kProtectionOff) return;
  finding.severity = admin::kWarning;
  if (protection == kProtectionPostponed) {
    finding.seen = "it requires no tokens yet, because tasks from before the upgrade have none";
    finding.fix = "reboot, or run `rm -f " + std::string(kPostponementFile) +
                  "; systemctl try-restart shoal-proxy 'shoal-task@*'`, which interrupts the services";
  } else {
    finding.seen = "it has started without the step that gives this machine's tasks their tokens";
    finding.fix = "restart it; if the unit is a copy, add the lines with `__unit` and `shoal-units` of the shipped one";
  }
}

void UnitSurvey::check_variables(const std::string& name) {
  const std::string path = "/etc/shoal/" + name + ".env";
  const Result<std::string> bytes = reactor::read_file(path, config::kFileBytesMax);
  if (!bytes.ok()) return;  // The file is optional, and only root can read it.
  for (admin::Finding& finding : doctor::ignored_line_findings(path, bytes.value()))
    findings_.push_back(std::move(finding));
}

void UnitSurvey::on_node(const std::string& node, pid_t pid) {
  if (units_.empty() || pid <= 0) return;
  const pid_t parent = reactor::parent_of(pid);  // A proxy answers through a child of its main process.
  for (const doctor::Unit& unit : units_) {
    if (unit.main_pid > 0 && (unit.main_pid == pid || unit.main_pid == parent)) unit_of_node_[node] = unit.name;
  }
}

}  // namespace shoal::app
