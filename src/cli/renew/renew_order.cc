#include "cli/renew/renew_order.h"

#include <algorithm>
#include <cstdint>

namespace shoal::cli {
namespace {

// A task counts as idle if the busiest one gets more than this many times its requests. A stray request, such as one
// that reaches another zone while HAProxy reloads, does not mean that a probation would see any.
constexpr std::uint64_t kBusiestTimesMost = 4;

struct TaskActivity {
  std::uint64_t fresh = 0;   // This counts the requests between the two snapshots.
  std::uint64_t recent = 0;  // This counts the requests of the last 10 to 20 s at the task's busiest server.
  bool is_backup = true;
};

TaskActivity activity_of(const TaskRow& earlier, const TaskRow& now) {
  TaskActivity out;
  for (const auto& [sidecar, server] : now.servers) {
    for (const auto& [old_sidecar, old] : earlier.servers) {
      const bool is_same =
          old_sidecar->name == sidecar->name && old->pool == server->pool && old->address == server->address;
      if (is_same && old->requests && server->requests > old->requests) out.fresh += *server->requests - *old->requests;
    }
  }
  // A snapshot that was taken while HAProxy reloads shows no server in rotation, so both are read.
  for (const TaskRow* const row : {&earlier, &now}) {
    for (const auto& [sidecar, server] : row->servers) {
      if (server->state == admin::ServerState::kGone || server->backup != 0) continue;
      out.is_backup = false;
      if (server->proxies_in_rotation > 0 && server->traffic)
        out.recent = std::max<std::uint64_t>(out.recent, server->traffic->requests);
    }
  }
  return out;
}

/// Returns 0 for a task that comes first, and up to 3 for a later one.
int renewal_turn(const TaskActivity& task, const TaskActivity& most) {
  // A reload resets HAProxy's counters, so that a single request can look like the whole of the site's traffic.
  if (task.fresh > 1 && task.fresh * kBusiestTimesMost >= most.fresh) return 0;
  if (task.recent > 0 && task.recent * kBusiestTimesMost >= most.recent) return 1;
  return task.is_backup ? 3 : 2;
}

}  // namespace

std::vector<TaskRenewal*> order_renewals(const std::vector<TaskRenewal*>& tasks, const TaskTable& earlier,
                                         const TaskTable& now) {
  const auto activity = [&](const TaskRenewal* task) {
    return activity_of(earlier.row(task->name), now.row(task->name));
  };
  TaskActivity most;
  for (const TaskRenewal* const task : tasks) {
    const TaskActivity each = activity(task);
    most = {std::max(most.fresh, each.fresh), std::max(most.recent, each.recent)};
  }
  std::vector<TaskRenewal*> ordered;
  for (int turn = 0; ordered.size() < tasks.size(); ++turn) {
    for (TaskRenewal* const task : tasks) {
      if (renewal_turn(activity(task), most) == turn) ordered.push_back(task);
    }
  }
  return ordered;
}

}  // namespace shoal::cli
