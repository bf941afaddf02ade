// The tasks as `shoal deploy` sees them. Members and the servers of all sidecars are merged into one entry per task.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "admin/shares.h"
#include "cli/wait_verdict.h"
#include "share/rule.h"

namespace shoal::cli {

struct DeployLook {
  ClusterLook cluster;
  admin::ShareAnswer shares;  // This answer is about the backend that is being deployed.
  /// The rules of these backends name the new version, so a deployment of another service may have started its tasks.
  std::set<std::string> backends_with_version;
};

struct DeployTask {
  std::string name;
  std::string version;  // This is the task's value of the deployed tag, or empty.
  std::set<std::string> backends;
  std::set<std::string> served_backends;  // The task is in rotation in these, or is a backup there.
  std::string failure;                    // This is the value of admin::kFailureTag.
  std::string crashes;                    // This is the value of share::kCrashesTag.
  bool is_member = false;
  bool runs = false;
  bool has_new_tag = false;

  // The rest is about the deployed backend.
  std::string refusal;  // This says why every sidecar refuses the task.
  bool is_in_backend = false;
  bool is_backup = false;
  bool is_healthy = false;  // It serves or stands by at some sidecar.
  bool gets_requests = false;
  bool has_share = false;  // The rule gives its version more than 0%, and no operator has taken the task out.

  [[nodiscard]] bool is_active() const { return runs && is_in_backend && !is_backup; }
  [[nodiscard]] bool is_new() const { return is_active() && has_new_tag; }
  [[nodiscard]] bool is_old() const { return is_active() && !has_new_tag; }
  /// Returns true for a new task that is ready or still starting.
  [[nodiscard]] bool is_viable() const { return is_new() && failure.empty() && refusal.empty(); }
};
using DeployTasks = std::vector<DeployTask>;

/// Gives each server that is known only by a key in etcd the node name of the task that has written the key.
void name_tasks_of_keys(ClusterLook& look);

/// Returns the tasks of all backends, sorted by name, including those that have left and are still remembered.
[[nodiscard]] DeployTasks deploy_tasks(const DeployLook& look, const std::string& backend, const share::Share& tag);
/// Returns null if there is no such task.
[[nodiscard]] const DeployTask* find_task(const DeployTasks& tasks, const std::string& name);
[[nodiscard]] std::vector<std::string> names_where(const DeployTasks& tasks, bool (*fits)(const DeployTask&));
[[nodiscard]] std::uint32_t count_where(const DeployTasks& tasks, bool (*fits)(const DeployTask&));

/// Returns "1 task" or "2 tasks".
[[nodiscard]] std::string tasks_text(std::size_t count);
/// Joins the first few items with `separator`, and says how many more there are.
[[nodiscard]] std::string first_few_text(const std::vector<std::string>& items, const char* separator = ", ");

}  // namespace shoal::cli
