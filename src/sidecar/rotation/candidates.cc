#include "sidecar/rotation/candidates.h"

#include <algorithm>

#include "sidecar/rotation/suspect_probes.h"
#include "sidecar/table/former_servers.h"
#include "sidecar/table/server_status.h"

namespace shoal::sidecar {

Mark mark_on(const Server& server) {
  if (!server.last_known().is_operators()) return Mark::kNone;
  if (!server.last_known().in_maintenance()) return Mark::kDrain;
  return server.rotation.has_closed_drain() ? Mark::kClosedDrain : Mark::kMaintenance;
}

namespace {

// When a task changes its port, the server at the old port keeps serving for at most this long. If the new port does
// not work, the task returns to the old port after 30 s (Renewer::kMoveMost), so this time must be longer.
constexpr Duration kFormerServesAtMost = 60s;

class CandidateBuilder {
 public:
  CandidateBuilder(Instant now, const Server& server, const GoalInputs& inputs, bool is_atomic)
      : now_(now),
        server_(server),
        last_(server.last_known()),
        task_(task_of(server, inputs.registry)),
        options_(inputs.options),
        registry_(inputs.registry),
        startup_(inputs.startup),
        is_atomic_(is_atomic) {}

  Candidate build(const ServerTable& table) {
    task_ != nullptr ? add_task(*task_) : add_lack_of_task();
    add_what_haproxy_shows();
    const bool is_ousted = out_.ownership >= Ownership::kDoubted || out_.cause == Cause::kSuperseded;
    if (const TaskRecord* const moved = moved_task_of(server_, registry_)) {
      add_move(*moved, table);
    } else if (task_ != nullptr && task_->moved_to != Registry::kNone && out_.position == Position::kClosed) {
      out_.intent = Intent::kRemove;  // This server is obsolete, because its task has since changed its port twice.
      out_.cause = Cause::kMoved;
    } else if (is_ousted && awaits_successor(table)) {
      out_.ownership = Ownership::kPending;
      out_.intent = Intent::kServe;
      out_.suspicion = Suspicion::kNone;
      out_.weight = 0;
      out_.cause = Cause::kSuperseded;
    } else if (out_.ownership == Ownership::kDoubted) {
      add_doubt();
    }
    if (out_.is_suspect()) add_probe();
    const TaskRecord* const owner = present_or_moved_task(server_, registry_);
    out_.lacks_protection = owner != nullptr && owner->is_withheld;
    return out_;
  }

 private:
  /// Returns true if `at` has been reached. Otherwise records that the candidate must be rebuilt at `at`.
  bool has_come(Instant at) {
    if (now_ < at) out_.changes_at = earlier(out_.changes_at, at);
    return now_ >= at;
  }

  void add_task(const TaskRecord& task) {
    const Endpoints& endpoints = registry_.endpoints();
    const ClaimState& claim = endpoints[task.index];
    out_ = candidate_of(now_, task, claim, options_.policy, server_.gaps.evidence());
    out_.is_fresh =
        claim.was_proven_since(endpoints.last_failure_at()) || (task.by_key && !endpoints.can_ask(task.index));
    if ((task.is_remembered() || claim.is_withheld(now_)) && !claim.was_proven_since({}))
      suspect_if_unclaimed(task.by_key);
    // When a task changes its address, its server stays at the old address if it is suspected of failing, or if an
    // operator has put it into drain or maintenance.
    const bool stays_behind = (out_.is_suspect() || (last_.is_operators() && !server_.slot.exists())) &&
                              last_.present && !same_place(last_.address, task.endpoint());
    if (stays_behind && claim.is_endpoint_proven()) out_.intent = std::max(out_.intent, Intent::kClose);
    if (stays_behind && endpoints.occupant(last_.address) != Endpoints::kNone) out_.ownership = Ownership::kTaken;
  }

  void suspect_if_unclaimed(bool may_be_key) {
    const Instant from = std::max(startup_.claims_end_at, may_be_key ? startup_.keys_read_at : Instant{});
    if (out_.suspicion != Suspicion::kNone || !has_come(from)) return;
    out_.suspicion = Suspicion::kUnproven;
    if (out_.cause == Cause::kNone) out_.cause = Cause::kUnclaimed;
  }

  /// Returns the time from which a server without a task is treated as if its task had failed. A `server-template` slot
  /// waits for both gossip and etcd, because its name does not show where its task was registered.
  [[nodiscard]] Instant lost_from(bool may_be_key) const {
    const Instant members_known_at = startup_.members_known_at(options_);
    if (!may_be_key) return members_known_at;
    const Instant keys_known_at = std::max(startup_.started + options_.adoption_hold, startup_.keys_read_at);
    return server_.slot.exists() ? std::max(keys_known_at, members_known_at) : keys_known_at;
  }

  void add_lack_of_task() {
    const TaskLink& link = server_.task;
    const Policy& policy = options_.policy;
    const OwnershipVerdict verdict = ClaimState::verdict_without_claim(now_, server_.gaps.evidence());
    out_ = {.ownership = verdict.ownership, .cause = Cause::kUnclaimed, .changes_at = verdict.changes_at};
    if (verdict.ownership == Ownership::kDoubted) out_.cause = Cause::kUnconfirmed;
    if (verdict.ownership == Ownership::kTaken) out_.cause = Cause::kTaken;
    if (link.is_superseded()) out_.cause = Cause::kSuperseded;
    // HAProxy's state file enables a `server-template` slot and restores its port, but leaves the template's loopback
    // address in place. Remove such a server. If real tasks may use loopback too, probe the server first, and remove it
    // only if it refuses the connection.
    const bool is_on_loopback = server_.slot.exists() && !last_.in_maintenance() && last_.address.addr.is_loopback();
    const bool is_template = is_on_loopback && !policy.allow_loopback && !policy.allow_loopback_keys;
    const bool is_forgotten_tasks = link.has_record() && !last_.present && !link.is_superseded();
    if (is_template || is_forgotten_tasks || verdict.ownership == Ownership::kTaken) {
      out_.intent = Intent::kRemove;
      return;
    }
    if (link.is_superseded()) out_.intent = Intent::kClose;
    const bool may_be_key = options_.has_keys && (server_.slot.exists() || has_name_of_a_key(server_, registry_));
    const Instant from = link.is_superseded() ? link.unclaimed_since() : lost_from(may_be_key);
    if (!has_come(from)) {
      if (!server_.probe.refused()) suspect_if_unclaimed(may_be_key);
      if (out_.suspicion == Suspicion::kNone && is_on_loopback && last_.is_enabled())
        out_.suspicion = Suspicion::kSlight;
      return;
    }
    out_.suspicion = Suspicion::kLost;
    // The server may be that of a revoked token, so the removal floor must not keep it.
    if (policy.requires_tokens && !may_be_key) out_.intent = Intent::kClose;
    const Instant since = link.unclaimed_since() == kNever ? from : link.unclaimed_since();
    if (!has_come(std::max(from, since) + policy.grace)) return;
    out_.expiry = has_come(since + policy.forget_after) ? Expiry::kForgotten : Expiry::kGraceOver;
  }

  [[nodiscard]] Health health() const {
    if (server_.ejection.is_active()) return Health::kEjected;
    // A failed health check still counts during maintenance, when HAProxy runs no checks.
    if (server_.has_failed_check() || (server_.retry.is_refused() && !last_.is_enabled())) return Health::kDown;
    if (server_.ejection.is_proposed) return Health::kOutlier;
    // A disabled server whose task is unready keeps its request statistics. It may be put back into rotation (tiers.h),
    // and must not look healthier just because it was disabled.
    const bool has_record = last_.is_enabled() || (task_ != nullptr && task_->is_unready());
    const Health traffic = has_record ? server_.outlier().health(now_) : Health::kGood;
    return std::max(traffic, server_.ejection.is_on_trial(now_) ? Health::kOnTrial : Health::kGood);
  }

  void add_what_haproxy_shows() {
    const Decision& before = server_.decision();
    out_.mark = mark_on(server_);
    out_.health = health();
    const bool cannot_join =
        !last_.present && (server_.retry.is_refused() || (!server_.rotation.was_open() && !out_.may_open()));
    out_.is_uncounted = out_.suspicion == Suspicion::kLost ? server_.rotation.is_replaced() : cannot_join;
    // If changes go through haproxy.cfg, the last decision counts as applied even before HAProxy has loaded the file.
    const bool is_as_decided =
        is_atomic_ && (!last_.present || (before.goal != Goal::kNone && before.goal != Goal::kUnverified));
    out_.present_weight = is_as_decided        ? before.weight
                          : last_.is_enabled() ? static_cast<std::uint16_t>(last_.weight)
                                               : 0;
    const bool holds_its_name = server_.observed().present && !server_.slot.exists();
    if (out_.present_weight == 0 && !holds_its_name) return;
    if (out_.present_weight > 0)
      out_.position = server_.observed().in_rotation() ? Position::kServing : Position::kOpening;
    // The server counts as down, because it has to be deleted and added again at its task's new address.
    if (!is_atomic_ && task_ != nullptr && !out_.is_suspect() && !same_place(last_.address, task_->endpoint())) {
      out_.health = Health::kDown;
    }
  }

  void add_doubt() {
    const Observed& observed = server_.observed();
    // Another program may have taken the server's address, so the server must get no requests. If it is already down,
    // it needs no maintenance, because CheckGaps keeps it down by stopping its health check. It can return quickly once
    // the task proves that it still owns the address.
    if (observed.is_unreachable() && observed.has_check && options_.may_change_haproxy()) {
      out_.ownership = Ownership::kPending;
    } else {
      out_.suspicion = Suspicion::kLost;
    }
  }

  /// Returns true if sticky clients can reach the server: it is at its task's address, and is neither in maintenance
  /// nor about to be.
  [[nodiscard]] bool takes_bound_clients() const {
    const Decision& before = server_.decision();
    if (task_ == nullptr || !same_place(endpoint_of(server_, registry_), task_->endpoint())) return false;
    if (!last_.present) return is_atomic_ && before.standby == Standby::kWithoutWeight;
    return !last_.in_maintenance() && (wants_rotation(before.goal) || before.goal == Goal::kDrain);
  }

  void add_probe() {
    const Decision& before = server_.decision();
    // A suspected server is not put back into rotation once it counts as closed, so a reload or restart of HAProxy must
    // not make it look closed. Count it as open if the current process has it enabled (`last_` may still describe the
    // previous process), or if it is missing but was enabled when last seen.
    const bool was_open = !is_atomic_ && before.hold == Hold::kNone &&
                          (server_.observed().is_enabled() || (!last_.present && server_.was_enabled()));
    if (out_.position == Position::kClosed && (before.is_kept() || before.hold == Hold::kSuspended || was_open)) {
      out_.position = Position::kOpening;
    }
    out_.takes_bound_clients = takes_bound_clients();
    out_.probe = SuspectProbes::result(now_, server_);
    // A task deletes its etcd key when its worker is unready, and without the key we cannot see whether the task is
    // alive. So we treat the task as alive but unready only while its port accepts connections.
    const bool accepts = out_.probe == Probe::kAccepts && out_.ownership == Ownership::kOwned;
    if (accepts && task_ != nullptr && task_->is_key_unready) out_.suspicion = Suspicion::kUnready;
    out_.is_verified = out_.probe == Probe::kAccepts || server_.observed().is_enabled();
  }

  /// Returns true if the server at the task's new port has taken over, so that `server_` is not needed.
  [[nodiscard]] bool has_arrived(const TaskRecord& moved, const Candidate& task, const ServerTable& table) const {
    if (is_atomic_) return task.may_open();
    const Server* const next = table.find_server(server_.backend.view(), moved.server.view());
    if (next == nullptr || next->retry.is_in_doubt() || next->retry.last_step() == Step::kTakeOut) return false;
    return next->observed().in_rotation() || next->is_on_standby() || is_excused(*next, table, registry_);
  }

  /// Handles a server whose task has moved to another port (former_servers.h). The server keeps serving until the new
  /// port takes over or the old port refuses a connection. Once out of rotation, it never returns.
  void add_move(const TaskRecord& moved, const ServerTable& table) {
    const Candidate task = candidate_of(now_, moved, registry_.claim_of(moved), options_.policy);
    const bool is_open = out_.position != Position::kClosed && out_.health != Health::kDown &&
                         out_.ownership < Ownership::kDoubted && !is_leaving(server_.decision().goal);
    const bool is_wanted = task.intent == Intent::kServe && task.suspicion <= Suspicion::kUnproven &&
                           task.ownership < Ownership::kDoubted &&
                           same_host(endpoint_of(server_, registry_).addr, moved.endpoint().addr);
    const bool is_needed = is_open && is_wanted && !has_arrived(moved, task, table);
    const Instant since = task_ != nullptr ? task_->membership.gone_since() : server_.task.unclaimed_since();
    const bool is_overdue = is_needed && has_come(earlier(since, now_) + kFormerServesAtMost);
    // The new port has not taken over in time, and the task is registered in etcd. A shoal task would have returned to
    // the old port by now, but other programs that write keys do not. Treat the old server like any server whose key
    // has vanished: it stays only if the backend has too few other servers.
    if (is_overdue && task_ != nullptr) return;
    out_.cause = Cause::kMoved;
    out_.intent = is_needed && !is_overdue ? Intent::kServe : Intent::kRemove;
    if (out_.intent == Intent::kRemove) return;
    out_.ownership = Ownership::kPending;
    out_.suspicion = Suspicion::kSlight;
    out_.group = task.group;
    out_.weight = task.weight;
    out_.changes_at = earlier(out_.changes_at, task.changes_at);
  }

  /// Returns true if `successor`, another task record with this address, would itself be allowed to get requests here.
  /// `its_own` is the successor's server, or null.
  bool could_serve_here(const TaskRecord& successor, const Server* its_own) {
    const ClaimState& claim = registry_.claim_of(successor);
    const Reachability& reach = successor.reachability;
    if (!claim.is_serving() || (reach.has_failed() && reach.result() == ConnectResult::kRefused)) return false;
    Candidate in_place = candidate_of(now_, successor, claim, options_.policy, server_.gaps.evidence());
    in_place.position = out_.position;
    if (its_own != nullptr) in_place.mark = mark_on(*its_own);
    return passes_limits(in_place) && !has_come(in_place.changes_at);
  }

  /// Returns true if this server should stay unchanged until a successor's server is in rotation. A successor is
  /// another task record, existing or expected soon, for the same worker at the same address.
  bool awaits_successor(const ServerTable& table) {
    if (out_.position == Position::kClosed || out_.health == Health::kDown) return false;
    const bool is_ready = task_ != nullptr && task_->announcement->state == announce::TaskState::kReady;
    if (task_ != nullptr && (task_->wish != announce::Wish::kNone || task_->departs() || !is_ready)) return false;
    const Endpoint endpoint = endpoint_of(server_, registry_);
    const std::uint32_t index = registry_.find_place(server_.backend.view(), endpoint);
    if (index == Registry::kNone) return false;
    const TaskRecord& successor = registry_[index];
    if (&successor == task_ || !successor.announcement.exists()) {
      return task_ != nullptr && !has_come(registry_.claim_of(*task_).successor_due());
    }
    // Wait only if both records may describe the same worker. Two gossip tasks each start their own worker, unless they
    // use --attach. A `server-template` slot waits even if the workers differ, because the successor takes over the
    // slot itself (SlotAllocator::assign).
    const bool is_attached = registry_.node_of(successor).peer.worker == announce::WorkerKind::kAttached;
    const bool may_be_one =
        task_ != nullptr ? task_->by_key || successor.by_key || server_.slot.exists() : !server_.task.is_superseded();
    const Server* const next = table.find_server(server_.backend.view(), successor.server.view());
    if (!(is_attached || may_be_one) || !could_serve_here(successor, next)) return false;
    if (is_atomic_) return !successor.reachability.is_reached() && options_.policy.verify;
    if (next == nullptr) return true;
    return !next->is_on_standby() &&
           !(next->observed().in_rotation() && same_place(next->observed().address, endpoint));
  }

  const Instant now_;
  const Server& server_;
  const Observed& last_;
  const TaskRecord* const task_;
  const Options& options_;
  const Registry& registry_;
  const Startup& startup_;
  const bool is_atomic_;
  Candidate out_;
};

}  // namespace

Candidate candidate_of(Instant now, const Server& server, const ServerTable& table, const GoalInputs& inputs,
                       bool is_atomic) {
  if (!server.adoption.is_foreign()) return CandidateBuilder(now, server, inputs, is_atomic).build(table);
  const Foreign stage = server.adoption.stage();
  return {.intent = stage == Foreign::kGoes  ? Intent::kRemove
                    : stage == Foreign::kOut ? Intent::kClose
                                             : Intent::kIgnore,
          .cause = Cause::kUnclaimed};
}

}  // namespace shoal::sidecar
