#include "sidecar/server_goal.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

constexpr Duration kSolicitTimeout = 10s;  // Solicits, their repetitions, and the way back.

/// From when on an unclaimed server may be changed. Its name says whether it was a key's; a slot's name does not.
Instant unclaimed_from(const Server& server, const GoalInputs& inputs) {
  const Options& options = inputs.options;
  const Instant members_known_at = inputs.startup.members_known_at(options);
  const std::string_view node = server.name.view().substr(options.registry.server_prefix.size());
  if (!options.has_keys || !(server.slot.exists() || node.starts_with(kKeyNodePrefix))) return members_known_at;
  const Instant keys_known_at = std::max(inputs.startup.started + options.adoption_hold, inputs.startup.keys_read_at);
  return server.slot.exists() ? std::max(keys_known_at, members_known_at) : keys_known_at;
}

/// Like a failed task's: out of rotation, kept for `grace` in case its task turns up, then deleted.
Wanted goal_of_unclaimed(Instant now, const Server& server, const GoalInputs& inputs) {
  const TaskLink& link = server.task;
  Wanted result;
  // A state file enables a slot and restores its port, but not its address: that is the template's, on loopback. Where
  // tasks may be there too, a refused connection tells.
  const Observed& last = server.last_known();
  const Policy& policy = inputs.options.policy;
  const bool is_on_loopback = server.slot.exists() && !last.in_maintenance() && last.address.addr.is_loopback();
  if (is_on_loopback && !policy.allow_loopback && !policy.allow_loopback_keys) {
    result.goal = Goal::kAbsent;
    return result;
  }
  // A server that its own task has replaced waits for nobody.
  const Instant from = link.is_superseded() ? link.unclaimed_since() : unclaimed_from(server, inputs);
  if (now < from) {
    result.changes_at = from;
    if (is_on_loopback && last.is_enabled()) {
      result.goal = Goal::kOut;
      result.ask = Ask::kPlace;
    }
    return result;
  }
  const Instant since = link.unclaimed_since() == kNever ? from : std::max(from, link.unclaimed_since());
  const Instant delete_at = since + policy.grace;
  result.ask = link.is_superseded() ? Ask::kNothing : Ask::kFloor;
  result.goal = now >= delete_at ? Goal::kAbsent : Goal::kOut;
  if (result.goal == Goal::kOut) result.changes_at = delete_at;
  return result;
}

Wanted goal_of_foreign(Foreign stage) {
  Wanted result;
  if (stage == Foreign::kGoes) result.goal = Goal::kAbsent;
  if (stage == Foreign::kOut) result.goal = Goal::kOut;
  return result;
}

bool is_ready(const TaskRecord& task) { return task.announcement->state == announce::TaskState::kReady; }

}  // namespace

Instant Startup::members_known_at(const Options& options) const {
  if (cluster_ready_at == kNever) return kNever;
  // Also after a long time alone: members that have just been found again need time to answer.
  return std::max(started + options.adoption_hold, cluster_ready_at + kSolicitTimeout);
}

const TaskRecord* task_of(const Server& server, const Registry& registry) {
  if (!server.task.has_record()) return nullptr;
  const TaskRecord& task = registry[server.task.record()];
  const bool claims =
      task.has_server() && task.server == server.name && task.announcement->pool == server.backend.view();
  return claims ? &task : nullptr;
}

Wanted goal_of(Instant now, const Server& server, const GoalInputs& inputs) {
  if (server.adoption.is_foreign()) return goal_of_foreign(server.adoption.stage());
  const TaskRecord* const task = task_of(server, inputs.registry);
  return task != nullptr ? wanted(*task, inputs.options.policy, now) : goal_of_unclaimed(now, server, inputs);
}

Wanted stay_in_rotation(const TaskRecord& task) {
  Wanted result;
  result.goal = Goal::kInRotation;
  result.weight = task.announcement->weight;
  return result;
}

bool waits_for_successor(const Server& server, const ServerTable& table, const Registry& registry) {
  const TaskRecord* const task = server.last_known().in_rotation() ? task_of(server, registry) : nullptr;
  if (task == nullptr || !task->shadowed || task->wish != announce::Wish::kNone || !is_ready(*task)) return false;
  const std::uint32_t index = registry.find_place(task->announcement->pool, task->endpoint());
  if (index == Registry::kNone || index == server.task.record()) return false;
  const TaskRecord& successor = registry[index];
  // Of two tasks in a backend of slots, the later one takes over the slot itself (SlotAllocator::assign).
  if (!task->by_key && !successor.by_key && !server.slot.exists()) return false;
  if (successor.shadowed || !successor.is_present() || !is_ready(successor)) return false;
  const Reachability& reach = successor.reachability;
  if (reach.has_failed() && reach.result() == ConnectResult::kRefused) return false;
  const Server* const next = table.find_server(successor.announcement->pool, successor.server.view());
  // The successor may have come from another address.
  return next == nullptr || !next->observed().in_rotation() || !same_place(next->observed().address, task->endpoint());
}

void abandon(Instant now, Server& server, const Registry& registry) {
  if (server.task.has_record()) server.task.abandon(now, registry[server.task.record()].has_server());
}

bool is_id_taken_at_same_endpoint(const Server& server, const ServerTable& table, const Registry& registry) {
  for (std::uint32_t row = 0; row < table.size(); ++row) {
    const Server& other = table[row];
    const std::uint32_t id = other.observed().present ? other.id() : other.preferred_id();
    if (id != server.preferred_id() || &other == &server || !other.used || other.backend != server.backend) continue;
    if (same_place(endpoint_of(other, registry), endpoint_of(server, registry))) return true;
  }
  return false;
}

Endpoint endpoint_of(const Server& server, const Registry& registry) {
  const TaskRecord* const task = server.last_known().present ? nullptr : task_of(server, registry);
  return task != nullptr ? task->endpoint() : server.last_known().address;
}

}  // namespace shoal::sidecar
