// Decides whether a new sidecar can serve the tasks that gossip and etcd report. Until it can, it fails /joinedz, so
// that a platform does not replace a working HAProxy with its own.
//
// The sidecar alone cannot tell whose fault a refused task is: a backend that haproxy.cfg lacks looks exactly like a
// task that has misspelt its backend. So it compares itself with the other sidecars. It can serve if both hold:
//
//   - In each backend, it serves at least half as many of the tasks as any other sidecar does.
//   - It serves some task, unless there is none, or only one that the other sidecars do not serve either.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/servers.h"
#include "sidecar/core.h"

namespace shoal::status {

/// Describes a task in one of its backends. No operator has taken it out, and it is ready unless `is_unready` is set.
struct ReportedTask {
  std::string backend;
  std::string node{};     // This is empty for a key in etcd.
  std::string address{};  // This is empty if the sidecar has no announcement from the task.
  bool is_served = false;
  bool is_excluded = false;  // True if haproxy.backends says that this sidecar is not meant for the backend.
  // An unready task counts only if this sidecar could not serve it after its recovery either.
  bool is_unready = false;
  std::string reason{};  // This says why the task is not served, if the sidecar knows.
};

/// Lists the tasks that have announced themselves, or have a key in etcd. `is_in_file` stands in for HAProxy's table if
/// it is not null.
[[nodiscard]] std::vector<ReportedTask> announced_tasks(
    const sidecar::Core& core, const std::function<bool(const sidecar::TaskRecord&)>& is_in_file);

/// Returns true if HAProxy has a server in rotation that an earlier sidecar has given it.
[[nodiscard]] bool has_inherited_servers(const sidecar::Core& core);

/// Returns why the sidecar cannot serve `tasks`, or an empty string if it can. `others` has the other sidecars' lists
/// of servers. If it is null, each of them is assumed to serve every task.
[[nodiscard]] std::string why_cannot_serve(const std::vector<ReportedTask>& tasks, std::string_view default_backend,
                                           const std::vector<admin::SidecarServers>* others);

}  // namespace shoal::status
