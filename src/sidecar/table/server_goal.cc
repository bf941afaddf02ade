#include "sidecar/table/server_goal.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

constexpr Duration kSolicitTimeout = 10s;  // Solicits, their repetitions, and the way back.

/// From when on an unclaimed server may be changed. Its name says whether it was a key's; a slot's name does not.
Instant unclaimed_from(const Server& server, const GoalInputs& inputs) {
  const Options& options = inputs.options;
  const Instant members_known_at = inputs.startup.members_known_at(options);
  if (!options.has_keys || !(server.slot.exists() || has_name_of_a_key(server, inputs.registry)))
    return members_known_at;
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

/// A server whose task has not confirmed its endpoint in time leaves, whatever the floor says (identity.h).
void apply_lapse(Instant now, const Server& server, const TaskRecord* task, const Options& options, Wanted& goal) {
  const Instant since = lapsed_since(server, task);
  const bool may_serve = goal.ask != Ask::kNothing || (goal.goal != Goal::kOut && goal.goal != Goal::kAbsent);
  if (since == kNever || !may_serve) return;
  // Without its check it stays down, and HAProxy has it at hand when the task confirms it.
  if (server.observed().is_unreachable() && server.observed().has_check && options.may_change_haproxy()) return;
  if (now < since + kConfirmWithin) {
    goal.changes_at = earlier(goal.changes_at, since + kConfirmWithin);
    return;
  }
  if (goal.goal != Goal::kAbsent) goal.goal = Goal::kOut;
  goal.ask = Ask::kFloor;  // It counts as missing from its backend, and is probed.
  goal.is_verified = false;
  goal.is_unconfirmed = true;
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
  Wanted goal = task != nullptr ? wanted(*task, inputs.options.policy, now) : goal_of_unclaimed(now, server, inputs);
  const Instant displaced_at = task != nullptr ? kNever : server.identity.displaced_at();
  if (now >= displaced_at) return {.goal = Goal::kAbsent};
  goal.changes_at = earlier(goal.changes_at, displaced_at);
  apply_lapse(now, server, task, inputs.options, goal);
  return goal;
}

Instant lapsed_since(const Server& server, const TaskRecord* task) {
  if (task == nullptr) return server.identity.lapsed_at();
  if (!task->needs_confirmation()) return kNever;
  return task->is_contested ? task->lapsed_at : server.identity.lapsed_at();
}

bool has_name_of_a_key(const Server& server, const Registry& registry) {
  return server.name.view().substr(registry.server_prefix().size()).starts_with(kKeyNodePrefix);
}

Wanted stay_in_rotation(const TaskRecord& task) {
  Wanted result;
  result.goal = Goal::kInRotation;
  result.weight = task.announcement->weight;
  return result;
}

bool waits_for_successor(Instant now, const Server& server, const ServerTable& table, const Registry& registry) {
  const Observed& last = server.last_known();
  if (!last.in_rotation()) return false;
  const TaskRecord* const task = task_of(server, registry);
  if (task == nullptr && (server.identity.displaced_at() == kNever || server.task.is_superseded())) return false;
  if (task != nullptr && (!task->shadowed || task->wish != announce::Wish::kNone || !is_ready(*task))) return false;
  const Endpoint endpoint = task != nullptr ? task->endpoint() : last.address;
  const std::uint32_t index = registry.find_place(server.backend.view(), endpoint);
  if (index == Registry::kNone || index == server.task.record()) return false;
  const TaskRecord& successor = registry[index];
  // Of two tasks in a backend of slots, the later one takes over the slot itself (SlotAllocator::assign).
  if (task != nullptr && !task->by_key && !successor.by_key && !server.slot.exists()) return false;
  if (successor.shadowed || !successor.is_present() || !is_ready(successor)) return false;
  // Whatever keeps the successor's own server away from this endpoint holds for the one that stands in for it.
  if (now < successor.suspended_until() || lapsed_since(server, &successor) != kNever) return false;
  if (task == nullptr && successor.wish != announce::Wish::kNone) return false;
  const Reachability& reach = successor.reachability;
  if (reach.has_failed() && reach.result() == ConnectResult::kRefused) return false;
  const Server* const next = table.find_server(successor.announcement->pool, successor.server.view());
  if (next != nullptr && next->is_on_standby()) return false;
  // The successor may have come from another address.
  return next == nullptr || !next->observed().in_rotation() || !same_place(next->observed().address, endpoint);
}

void abandon(Instant now, Server& server, const Registry& registry) {
  if (server.task.has_record()) server.task.abandon(now, registry[server.task.record()].has_server());
}

Endpoint endpoint_of(const Server& server, const Registry& registry) {
  const TaskRecord* const task = server.last_known().present ? nullptr : task_of(server, registry);
  return task != nullptr ? task->endpoint() : server.last_known().address;
}

}  // namespace shoal::sidecar
