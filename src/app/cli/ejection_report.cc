#include "app/cli/ejection_report.h"

#include <algorithm>

#include "app/cli/cluster_look.h"
#include "app/cli/control_exchange.h"
#include "base/safe_text.h"

namespace shoal::app {
namespace {

/// `shoal ready` waits this long for servers to return to rotation before it prints a warning. The wait covers the 3 s
/// during which a task retries forwarding the command to a sidecar.
constexpr Duration kEjectionsEndWithin = 5s;
constexpr Duration kEjectionsPoll = 100ms;

bool is_ejected_in(const std::vector<admin::Server>& servers, const std::string& task) {
  return std::any_of(servers.begin(), servers.end(), [&task](const admin::Server& server) {
    return server.node == task && server.state == admin::ServerState::kEjected;
  });
}

/// Returns a warning if the task is or may still be ejected (out of rotation for failing requests). Returns an empty
/// string if all sidecars confirm that it is not.
std::string doubt_about_ejection(const Result<cli::ClusterSnapshot>& look, const std::string& task) {
  if (!look.ok()) return "may still be ejected: " + look.error().message;
  std::string doubt = look.value().sidecars.empty() ? "may still be ejected: no sidecar answers" : "";
  for (const admin::SidecarServers& sidecar : look.value().sidecars) {
    if (is_ejected_in(sidecar.servers, task)) {
      return "is still ejected at " + sidecar.name +
             ": it fails again, or the task cannot reach that sidecar, or one of them is too old to end an ejection";
    }
    if (!sidecar.error.empty()) doubt = "may still be ejected at " + sidecar.name + ": " + sidecar.error;
  }
  return doubt;
}

}  // namespace

std::vector<std::string> report_ejections(const std::string& socket, std::vector<std::string> tasks,
                                          const std::vector<admin::Server>& before) {
  std::erase_if(tasks, [&before](const std::string& task) { return !is_ejected_in(before, task); });
  std::vector<std::string> lines;
  const Instant deadline = time_now() + kEjectionsEndWithin;
  while (!tasks.empty()) {
    pause_command(kEjectionsPoll);
    const Result<cli::ClusterSnapshot> look = look_at_cluster(socket, kEjectionsEndWithin);
    const bool is_last_look = time_now() >= deadline;
    for (auto task = tasks.begin(); task != tasks.end();) {
      const std::string doubt = doubt_about_ejection(look, *task);
      if (!doubt.empty() && !is_last_look) {
        ++task;
        continue;
      }
      lines.push_back(plain_text(doubt.empty() ? "note: the ejection of " + *task + " has ended"
                                               : "warning: " + *task + " " + doubt));
      task = tasks.erase(task);
    }
  }
  return lines;
}

}  // namespace shoal::app
