#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {

const TaskRecord* moved_task_of(const Server& server, const Registry& registry) {
  if (const TaskRecord* const key = task_of(server, registry)) {
    if (key->moved_to == Registry::kNone) return nullptr;
    const TaskRecord& next = registry[key->moved_to];
    return next.moved_from == key->index && next.moved_to == Registry::kNone ? &next : nullptr;
  }
  const std::uint32_t index = registry.find_moved(server.backend.view(), server.name.view());
  return index != Registry::kNone ? &registry[index] : nullptr;
}

bool has_new_occupant(const Endpoint& former, const TaskRecord& task, const Registry& registry) {
  bool is_taken = false;
  registry.endpoints().each_at(former, [&](std::uint32_t index) {
    const TaskRecord& other = registry[index];
    // The task's own other records (for more backends, or in etcd) change their port slightly earlier or later. Do not
    // mistake them for another task.
    const bool is_ahead =
        other.moved_from != Registry::kNone && same_place(registry[other.moved_from].endpoint(), task.endpoint());
    const bool is_own = other.by_key ? is_ahead || other.order < task.order : other.node == task.node;
    is_taken = is_taken || (!is_own && registry.endpoints()[index].is_live());
  });
  return is_taken;
}

announce::MoveStage move_stage_of(const Server& former) {
  using announce::MoveStage;
  const auto is_open = [](const Observed& row) { return row.present && !row.in_maintenance(); };
  const Observed& shown = former.observed();
  if (is_open(shown) || is_open(former.last_known()) || former.retry.is_in_doubt()) return MoveStage::kMoving;
  return shown.is_draining() || former.old.may_exist() ? MoveStage::kDraining : MoveStage::kDone;
}

}  // namespace shoal::sidecar
