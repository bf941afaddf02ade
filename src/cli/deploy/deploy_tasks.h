// Builds the list of tasks that `shoal deploy` works with, by merging the gossip member list and the server lists of
// all sidecars into one entry per task. A task is the parent process of the user's server, the worker, and a sidecar
// runs beside HAProxy. A "share rule" splits a backend's requests between versions.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "admin/shares.h"
#include "cli/wait/wait_verdict.h"
#include "share/rule.h"

namespace shoal::cli {

struct DeploySnapshot {
  ClusterSnapshot cluster;
  admin::ShareAnswer shares;  // This holds the sidecars' reports on the share rule of the backend being deployed.
  /// These are the backends whose share rules also mention the version being deployed, say v2. A v2 task that starts in
  /// another backend normally indicates a mistake, but in these backends it may be another service's own v2.
  std::set<std::string> backends_with_version;
};

struct DeployTask {
  std::string name;
  std::string version;  // When deploying NAME=VALUE, this is the task's own value for the tag NAME, or empty.
  std::set<std::string> backends;
  std::set<std::string> served_backends;  // In these backends the task is in rotation or is a backup.
  std::string failure;                    // This says why the worker failed (admin::kFailureTag), or is empty.
  std::string crashes;                    // This counts the worker's restarts after a crash (share::kCrashesTag).
  std::uint32_t before_limit_s = 0;       // While the task runs worker.before, this is its timeout (admin::kBeforeTag).
  bool is_member = false;
  bool runs = false;
  bool has_new_tag = false;

  // The remaining fields describe the task's state in the backend being deployed.
  std::string refusal;  // If every sidecar rejects the task, this is the reason. Otherwise it is empty.
  bool is_in_backend = false;
  bool is_backup = false;
  // This is true if some sidecar reports the task as serving, or as ready but set to get 0% of the requests.
  bool is_healthy = false;
  bool gets_requests = false;
  // This is true if the share rule gives the task's version more than 0%, and no operator has taken the task out of
  // rotation.
  bool has_share = false;

  [[nodiscard]] bool is_active() const { return runs && is_in_backend && !is_backup; }
  [[nodiscard]] bool is_new() const { return is_active() && has_new_tag; }
  [[nodiscard]] bool is_old() const { return is_active() && !has_new_tag; }
  /// Returns true for a new task that is ready or still starting.
  [[nodiscard]] bool is_viable() const { return is_new() && failure.empty() && refusal.empty(); }
};
using DeployTasks = std::vector<DeployTask>;

/// Returns the tasks of all backends, sorted by name. This includes tasks that have left but are still in the member
/// list, and omits tasks that are still fetching their version tag from ECS.
[[nodiscard]] DeployTasks deploy_tasks(const DeploySnapshot& snapshot, const std::string& backend,
                                       const share::Share& tag);
/// Returns null if there is no such task.
[[nodiscard]] const DeployTask* find_task(const DeployTasks& tasks, const std::string& name);
[[nodiscard]] std::vector<std::string> names_where(const DeployTasks& tasks, bool (*fits)(const DeployTask&));
[[nodiscard]] std::uint32_t count_where(const DeployTasks& tasks, bool (*fits)(const DeployTask&));

/// Returns "1 task" or "2 tasks".
[[nodiscard]] std::string tasks_text(std::size_t count);
/// Joins the first few items with `separator`, and appends "and N more" if any are omitted.
[[nodiscard]] std::string first_few_text(const std::vector<std::string>& items, const char* separator = ", ");

}  // namespace shoal::cli
