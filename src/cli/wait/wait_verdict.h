// Decides whether the condition of `shoal wait` or `--wait` is met, and lists what is still missing. The input is one
// poll of the sidecar beside each HAProxy, which reports on the tasks (application instances).
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "admin/api.h"
#include "admin/servers.h"
#include "cli/tasks/task_table.h"

namespace shoal::cli {

struct WaitGoal {
  enum class Kind : std::uint8_t {
    kServing,  // At every sidecar, at least `count` tasks are serving or on standby (healthy, but given no requests).
    kGone,     // No task is in rotation, about to enter it, on standby, or handling a request.
    kEnded,    // The condition of kGone is met, and the tasks have also left the cluster.
    kIdle,     // No task is handling a request, although tasks may be in rotation.
  };
  Kind kind = Kind::kServing;
  std::uint32_t count = 0;
  // The goal applies to the tasks that match `backend`, `tags` and `names`. An empty filter matches every task.
  std::string backend;
  std::vector<std::string> tags;
  std::vector<std::string> names;  // The names must be sorted.
  // This is true if the `shoal task` process that we poll is itself the task whose exit we await. There may be no other
  // process to report that exit, so losing the connection counts as success.
  bool ends_with_asked_task = false;
};

[[nodiscard]] std::string backend_at(const std::string& sidecar, const std::string& backend);

struct WaitVerdict {
  bool holds = false;
  // For kServing, this counts the tasks that serve at every sidecar. For other goals, it counts the tasks that are
  // still active.
  std::uint32_t tasks = 0;
  std::string summary;  // An example is "2 tasks with version=v2 serving or on standby, 3 wanted".
  // Each line names a task or sidecar that we still wait for, and says why. The lines are safe to print.
  std::vector<std::string> missing;
  // These backends have a task that is not serving at some sidecar. A sidecar that lacks the backend need not be waited
  // for, so the caller should record such sidecars in ClusterSnapshot::absent_backends and call judge_wait() again.
  std::set<std::string> backends;
  std::set<std::string> in_maintenance{};  // These backends of the selected tasks are in maintenance.
};

[[nodiscard]] WaitVerdict judge_wait(const WaitGoal& goal, const ClusterSnapshot& snapshot);
/// Returns true if some task in any backend has all of `tags`. A task that has exited counts while the cluster still
/// lists it.
[[nodiscard]] bool are_tags_known(const std::vector<std::string>& tags, const ClusterSnapshot& snapshot);

}  // namespace shoal::cli
