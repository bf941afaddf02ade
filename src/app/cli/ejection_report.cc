#include "app/cli/ejection_report.h"

#include <algorithm>

#include "base/safe_text.h"

namespace shoal::app {
namespace {

/// `shoal ready` waits this long for servers to return to rotation before it prints a warning. The wait covers the 3 s
/// during which a task retries forwarding the command to a sidecar.
constexpr Pace kEjectionsPace{5s, 100ms, 100ms};

bool is_ejected_in(const std::vector<admin::Server>& servers, const std::string& task) {
  return std::any_of(servers.begin(), servers.end(), [&task](const admin::Server& server) {
    return server.node == task && server.state == admin::ServerState::kEjected;
  });
}

/// Returns a warning if the task is or may still be ejected (out of rotation for failing requests). Returns an empty
/// string if all sidecars confirm that it is not.
std::string doubt_about_ejection(const Result<cli::ClusterSnapshot>& cluster, const std::string& task) {
  if (!cluster.ok()) return "may still be ejected: " + cluster.error().message;
  std::string doubt = cluster.value().sidecars.empty() ? "may still be ejected: no sidecar answers" : "";
  for (const admin::SidecarServers& sidecar : cluster.value().sidecars) {
    if (is_ejected_in(sidecar.servers, task)) {
      return "is still ejected at " + sidecar.name + ": it fails again, or the task cannot reach that sidecar";
    }
    if (!sidecar.error.empty()) doubt = "may still be ejected at " + sidecar.name + ": " + sidecar.error;
  }
  return doubt;
}

}  // namespace

std::vector<std::string> report_ejections(Client& client, std::vector<std::string> tasks,
                                          const std::vector<admin::Server>& before) {
  std::erase_if(tasks, [&before](const std::string& task) { return !is_ejected_in(before, task); });
  std::vector<std::string> lines;
  if (tasks.empty()) return lines;
  Result<cli::ClusterSnapshot> cluster = Error();
  static_cast<void>(client.poll(kEjectionsPace, [&] {
    cluster = client.cluster(kEjectionsPace.limit);
    std::erase_if(tasks, [&](const std::string& task) {
      const bool has_ended = doubt_about_ejection(cluster, task).empty();
      if (has_ended) lines.push_back(plain_text("note: the ejection of " + task + " has ended"));
      return has_ended;
    });
    return tasks.empty();
  }));
  for (const std::string& task : tasks)
    lines.push_back(plain_text("warning: " + task + " " + doubt_about_ejection(cluster, task)));
  return lines;
}

}  // namespace shoal::app
