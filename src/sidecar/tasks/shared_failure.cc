#include "sidecar/tasks/shared_failure.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

/// Returns true if the task that registered this etcd key is also a gossip member.
bool is_key_of_member(const Registry& registry, const TaskRecord& key) {
  bool is_found = false;
  registry.endpoints().each_at(key.endpoint(), [&](std::uint32_t index) {
    is_found = is_found || (!registry[index].by_key && registry[index].is_present());
  });
  return is_found;
}

bool are_peers(const TaskRecord& one, const TaskRecord& other) {
  return one.announcement->pool == other.announcement->pool &&
         one.announcement->role.is_backup == other.announcement->role.is_backup;
}

/// Appends the failing tasks among `task` and its peers in the same backend to `out`, if there are at least two and
/// they outnumber the ready tasks.
void add_failing_majority(const Registry& registry, const TaskRecord& task, std::vector<std::uint32_t>& out) {
  const std::size_t before = out.size();
  std::size_t ready = 0;
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    if (!are_peers(registry[i], task)) continue;
    const WorkerState state = worker_state_of(registry, registry[i]);
    if (state == WorkerState::kReady) ++ready;
    if (state == WorkerState::kFailing) out.push_back(i);
  }
  if (out.size() - before <= std::max<std::size_t>(ready, 1)) out.resize(before);
}

}  // namespace

WorkerState worker_state_of(const Registry& registry, const TaskRecord& task) {
  if (!task.has_server() || task.announcement->port == 0) return WorkerState::kAbsent;
  if (task.by_key && is_key_of_member(registry, task)) return WorkerState::kAbsent;
  // A task reports an unhealthy worker through a flag in etcd. The flag can outlast a recovery, so trust it only
  // while the key is missing or draining.
  if (task.has_failing_flag && (!task.is_present() || task.departs())) return WorkerState::kFailing;
  if (!task.is_present() || task.announcement.has_departed() || task.wish != announce::Wish::kNone)
    return WorkerState::kAbsent;
  return task.announcement->state == announce::TaskState::kReady ? WorkerState::kReady : WorkerState::kFailing;
}

std::vector<std::uint32_t> find_shared_failures(const Registry& registry) {
  std::vector<std::uint32_t> shared;
  std::vector<std::uint32_t> counted;  // Holds one representative record for each group of peers already counted.
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    if (worker_state_of(registry, registry[i]) != WorkerState::kFailing) continue;
    const auto is_peer = [&](std::uint32_t other) { return are_peers(registry[i], registry[other]); };
    if (std::any_of(counted.begin(), counted.end(), is_peer)) continue;
    counted.push_back(i);
    add_failing_majority(registry, registry[i], shared);
  }
  return shared;
}

}  // namespace shoal::sidecar
