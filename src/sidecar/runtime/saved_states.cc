// SavedStates restores shoal's servers after HAProxy reloads or restarts, which loses all servers added at run time.
//
// For example, a roundrobin backend has three servers with health checks. Their tasks are running, with weight 100:
//
//   shoal-a   10.0.0.1:8000   is up.
//   shoal-b   10.0.0.2:8000   is down, because its health check gets a 500.
//   shoal-c   10.0.0.3:8000   was just put into maintenance by an operator. The sidecar has not seen that yet.
//
//   1. HAProxy reloads. on_retired() saves the last known states: shoal-a up, shoal-b down, and shoal-c (wrongly) up.
//      It also requests the old process's server table, and delays the restoring by up to 100 ms for the reply.
//   2. The reply arrives, and on_old_table() corrects the saved state of shoal-c to maintenance.
//   3. The new process has none of the servers, so next_step() returns Step::kAdd for each. step_commands.cc adds
//      them with weight 0, sets their states, and only then gives each its weight of 100:
//        shoal-a is enabled and set to `health up`, so it gets requests at once.
//        shoal-b is enabled and set to `health down`, so it gets none until its check passes.
//        shoal-c stays in maintenance, where every added server starts.
//   4. The sidecar reads the new process's table. next_step() finds each server in its saved state, discards that
//      state, and returns nullopt. From here on, the reconciler manages the servers as usual.
//
// If HAProxy reloads again before step 4, the saved states are kept, and step 3 is repeated. If HAProxy had crashed
// instead, on_up() would save the states and step 2 would be skipped, so shoal-c would return to rotation.
//
// Below, a "mark" is a drain or maintenance set by an operator, as on shoal-c. It is recognized by a weight above 0,
// because shoal sets weight 0 when it takes a server out. A "slot" is a placeholder server from `server-template`.
#include "sidecar/runtime/saved_states.h"

#include "sidecar/table/former_servers.h"
#include "sidecar/table/slow_start.h"

namespace shoal::sidecar {
namespace {

// Restoring waits at most this long for the old process's table, because the new process has no servers meanwhile.
constexpr Duration kOldTableWait = 100ms;
// We assume that a reload completes within this time, so a state saved more recently still counts as current. A much
// longer time would put servers into rotation on stale information, without a probe.
constexpr Duration kReloadTakesAtMost = 5s;
// A server without a task is not restored from a state older than this, because its address may have been reused. With
// a much shorter time, a slow restart of HAProxy would lose such servers although they work.
constexpr Duration kUnclaimedValidFor = 60s;

std::uint32_t mark_of(const Observed& observed) { return observed.is_operators() ? observed.admin : 0; }

PlannedStep restore_as(haproxy::AdminState state, std::uint32_t weight) {
  return {0, static_cast<std::uint16_t>(weight), Step::kRestore, state};
}

bool is_restored(const Server& server, const PlannedStep& step) {
  const Observed& observed = server.observed();
  if (!observed.present || observed.admin_state() != step.state) return false;
  const Observed& saved = server.saved.observed();
  const bool lacks_down =
      saved.is_down() && observed.is_up() && !observed.has_passed_check && observed.has_check == saved.has_check;
  return !lacks_down && (observed.weight > 0) == (step.weight > 0);
}

}  // namespace

bool SavedStates::save_all(Instant now, std::uint8_t process) {
  bool has_saved = false;
  for (Server& server : table_.rows()) {
    SavedState& saved = server.saved;
    // Process indexes are reused, so drop any reference to the earlier process with this index.
    if (saved.old_process_ == process) saved.old_process_ = SavedState::kNoProcess;
    saved.is_added_ = false;
    if (saved.exists() || !server.observed().present || server.adoption.is_foreign()) continue;
    saved.observed_ = server.observed();
    saved.is_inherited_ = false;
    if (saved.observed_.weight == 0 || server.check.is_withheld()) saved.observed_.is_check_disabled = false;
    saved.valid_at_ = earlier(down_since_, now);
    saved.is_from_reload_ = process != SavedState::kNoProcess;
    saved.old_process_ = process;
    saved.mark_ = mark_of(saved.observed_);
    has_saved = true;
  }
  return has_saved;
}

void SavedStates::on_up(Instant now, bool is_replaced) {
  if (is_replaced) save_all(now, SavedState::kNoProcess);
  down_since_ = kNever;
}

void SavedStates::on_retired(Instant now, std::uint8_t process, haproxy::RuntimeSession& session) {
  if (!save_all(now, process)) return;
  session.read_old_table(process);
  last_retired_ = process;
  refill_at_ = now + kOldTableWait;
}

void SavedStates::on_step(Server& server, Step step) {
  if (step == Step::kAdd && !server.slot.exists()) server.saved.is_added_ = true;
}

void SavedStates::pass_on_mark(Instant now, const Server& former) {
  constexpr std::uint32_t kForcedDrain = 0x08;
  constexpr std::uint8_t kRunning = 2;
  if (!former.last_known().is_operators() || former.decision().goal == Goal::kAbsent) return;
  const TaskRecord* const task = moved_task_of(former, inputs_.registry);
  const std::uint32_t row = task != nullptr ? table_.find_or_add(former.backend, task->server) : ServerTable::kNone;
  if (row == ServerTable::kNone) return;
  table_.claim(row, task->index);
  SavedState& saved = table_[row].saved;
  saved = {};
  saved.observed_ = former.last_known();
  saved.observed_.address = task->endpoint();
  if (former.rotation.has_closed_drain()) {
    saved.observed_.admin = kForcedDrain;
    saved.observed_.op_state = kRunning;
  }
  saved.valid_at_ = now;
  saved.is_inherited_ = true;
  schedule_.plan(row);
}

void SavedStates::on_old_table(Instant now, std::uint8_t process, std::string_view table) {
  if (process == last_retired_) refill_at_ = {};
  haproxy::ServerStateReader reader(table);
  for (haproxy::ServerRow shown; reader.next(shown);) {
    const std::uint32_t row = table_.find_shown(shown.backend, shown.server, slots_, inputs_.registry.server_prefix());
    if (row == ServerTable::kNone || table_[row].saved.old_process_ != process) continue;
    update(now, table_[row], shown);
    schedule_.plan(row);
  }
}

void SavedStates::update(Instant now, Server& server, const haproxy::ServerRow& shown) {
  SavedState& saved = server.saved;
  saved.old_process_ = SavedState::kNoProcess;
  const bool is_half_done = shown.weight == 0 && (shown.admin & ~haproxy::kAdminConfigured) == 0;
  if (is_half_done || !same_place(shown.address, server.last_known().address)) return;
  Observed last = server.last_known();
  last.copy_from(shown);
  last.is_check_disabled = last.is_check_disabled && last.weight > 0 && !server.check.is_withheld();
  // If the operator changed the mark in the old process, we may already have restored the outdated mark in the new
  // process. Clear `is_added_`, so that next_step() does not mistake that mark for a new action of the operator.
  if (mark_of(last) != saved.mark_) saved.is_added_ = false;
  if (saved.exists()) {
    SlowStart::on_row(now, server, shown);
    saved.observed_ = last;
  } else if (mark_of(last) != saved.mark_ && mark_of(server.observed()) == saved.mark_ &&
             now - saved.valid_at_ < kReloadTakesAtMost) {
    saved.observed_ = last;  // The server was restored before we saw the operator's last change, so restore it again.
  }
}

/// Returns true if the saved state is unsafe to restore. This applies only to a server without a task, because nothing
/// confirms who is listening at its address.
bool SavedStates::is_outdated(Instant now, const Server& server) const {
  if (task_of(server, inputs_.registry) != nullptr) return false;
  if (now - server.saved.valid_at_ > kUnclaimedValidFor) return true;
  const Endpoint& address = server.saved.observed().address;
  if (server.slot.exists() && inputs_.registry.find_place(server.backend.view(), address) != Registry::kNone) {
    return false;  // A task has this address, and is about to take over the slot.
  }
  const bool was_slot = server.saved.observed().is_slot;
  return was_slot != server.slot.exists() || address.addr.empty() || server.gaps.evidence().taken_at != kNever;
}

std::optional<PlannedStep> SavedStates::restoring_step(Instant now, const Server& server, const Decision& goal,
                                                       const Endpoint& endpoint) const {
  const ServerState state =
      state_to_restore(goal, endpoint, server.saved.observed().state(), server.observed().state());
  if (!state.exists || is_outdated(now, server)) return std::nullopt;
  // shoal stops a health check while it suspects that another program has taken the server's address. Do not restore
  // such a server. Its check would be disabled without a failure on record, which a later sidecar would take for an
  // operator's choice.
  if (server.gaps.is_check_stopped() && !state.has_mark()) return std::nullopt;
  return restore_as(state.admin, state.weight);
}

std::optional<PlannedStep> SavedStates::next_step(Instant now, std::uint32_t row, const Decision& goal,
                                                  const Endpoint& endpoint, Reporter& report) {
  Server& server = table_[row];
  if (!server.saved.exists()) return std::nullopt;
  const Observed& observed = server.observed();
  auto step = restoring_step(now, server, goal, endpoint);
  // Put a slot with nothing to restore into maintenance, because HAProxy's state file may have enabled it.
  if (!step && server.slot.exists()) {
    step = restore_as(haproxy::AdminState::kMaint, 0);
    // Overwrite the saved state too, so that later calls also choose maintenance. The reason against restoring may be
    // stored in the task's record, which can be deleted before HAProxy has applied the maintenance.
    server.saved.observed_.admin = haproxy::kAdminForcedMaint;
    server.saved.observed_.weight = 0;
  }
  if (step && !inputs_.options.may_change_haproxy()) {
    // If the sidecar may not send changes, only the haproxy.cfg that it writes can restore the server. That file can
    // express an operator's maintenance but not a drain, so wait only until the maintenance matches.
    if ((observed.present || server.saved.is_inherited_) &&
        observed.is_in_maintenance_by_hand() != server.saved.observed().is_in_maintenance_by_hand())
      return PlannedStep{row};
    step.reset();
  }
  const bool has_new_mark =
      server.saved.is_added_ && observed.is_operators() && !server.saved.observed().is_operators();
  if (!step || has_new_mark || is_restored(server, *step)) {
    const bool is_from_file = step && !server.saved.is_added_ && !server.slot.exists();
    if (is_from_file && server.saved.observed().has_full_health()) healthy_.insert(row);
    server.saved.observed_ = {};
    report.status_changed(server);
    report.file_changed();
    return std::nullopt;
  }
  step->row = row;
  if (!observed.present) step->step = Step::kAdd;
  // is_kept() means that the task may have failed, but its server stays in rotation, usually because too few others are
  // healthy. After HAProxy crashes or restarts, such a server returns only once it has accepted a probe.
  const bool was_serving = server.saved.is_from_reload_ && now - server.saved.valid_at_ < kReloadTakesAtMost;
  const bool awaits_probe = !server.is_in_haproxy() && goal.is_kept() && !server.probe.connected() && !was_serving;
  if (awaits_probe || (are_addresses_pending_ && server.slot.exists() && observed.present)) step->step = Step::kNone;
  return step;
}

void SavedStates::restore_health(haproxy::RuntimeSession& session) {
  while (!healthy_.empty() && session.batch_room() > 0) {
    haproxy::Command command{.kind = haproxy::CommandKind::kSetHealth, .health = haproxy::Health::kUp};
    command.tag = healthy_.pop();
    const Server& server = table_[command.tag];
    if (!server.used || !server.observed().has_full_health() || server.retry.is_in_doubt()) continue;
    command.backend = server.backend;
    command.server = server.name;
    SHOAL_ASSERT(session.add(command));
  }
}

}  // namespace shoal::sidecar
