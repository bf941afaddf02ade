#include "app/doctor/unit_survey.h"

#include <chrono>
#include <utility>

#include "config/limits.h"
#include "doctor/shared_secrets.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/loop.h"
#include "reactor/process/process_info.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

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
  check_variables("shoal");
  for (const doctor::Unit& unit : units_) {
    // The files of shoal-task@web and shoal-proxy are web.env and proxy.env.
    const std::size_t at = unit.name.find('@');
    check_variables(unit.name.substr((at != std::string::npos ? at : unit.name.find('-')) + 1));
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
