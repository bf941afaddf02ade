#include "app/doctor/unit_survey.h"

#include <chrono>
#include <utility>

#include "reactor/fs/directory.h"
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
}

void UnitSurvey::on_node(const std::string& node, pid_t pid) {
  if (units_.empty() || pid <= 0) return;
  const pid_t parent = reactor::parent_of(pid);  // A proxy answers through a child of its main process.
  for (const doctor::Unit& unit : units_) {
    if (unit.main_pid > 0 && (unit.main_pid == pid || unit.main_pid == parent)) unit_of_node_[node] = unit.name;
  }
}

}  // namespace shoal::app
