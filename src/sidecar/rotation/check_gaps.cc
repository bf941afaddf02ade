// Detects "gaps": periods in which a server's address was unreachable, so that another program may have taken it over.
// After a gap, the task must give a "proof" that it is alive, by replying to the sidecar or renewing its etcd lease.
// Meanwhile the health check of a server that is down is stopped, because it would pass for any listener.
#include "sidecar/rotation/check_gaps.h"

#include <utility>

#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {
namespace {

// A task that has several backends announces all of them within this time. A shorter wait could remove a server that
// the task is about to announce. A longer wait would send more requests to a reused address.
constexpr Duration kOtherBackendsWithin = 2s;
// We wait this long for a proof before we stop a health check. A live task normally replies sooner. The longer we wait,
// the likelier the check is to pass for another program.
constexpr Duration kStopCheckAfter = 250ms;
// A health check that is in progress when checks are stopped can still bring the server up. So we keep polling the
// server table for kLastCheckWithin, which exceeds the default check interval of 2 s. kLastCheckPoll bounds how long
// such a server goes unnoticed.
constexpr Duration kLastCheckWithin = 3s;
constexpr Duration kLastCheckPoll = 250ms;
// After a health check is restarted, the server table shows it passing within this time. If the time were too short,
// that recovery would count as a new gap, and the task would have to give a second proof.
constexpr Duration kCheckPassesWithin = 10s;
// Live tasks normally announce themselves to a restarted sidecar within this time. In test/bench, that took 1.1 s for
// 10,000 tasks.
constexpr Duration kClaimedWithin = 3s;
// When HAProxy and its sidecar boot together, they start within this time of each other. So if a server came up more
// than this long before the sidecar started, only the sidecar was restarted, and the previous sidecar has presumably
// watched the server for gaps.
constexpr Duration kBootTakes = 5s;
// A new sidecar looks for earlier gaps only at servers that came up within this time. Without a limit, it would
// distrust servers for old outages that the previous sidecar has already handled.
constexpr Duration kRevivedWithin = 10min;
// A new sidecar finds earlier gaps in HAProxy's counts of failed checks. With at most this many servers, it reads the
// counts at once, before a reload can reset them. With more servers, it saves queries by waiting for kClaimedWithin,
// and reading only the counts of servers that still have no task.
constexpr std::size_t kEarlyHistoriesMax = 256;
// We assume that even an infrequent health check fails within this time after a host stops responding. If the check
// still passes after the sidecar's probes have timed out for this long, only the sidecar was cut off, and there was no
// gap.
constexpr Duration kAnyCheckFailsWithin = 2min;

}  // namespace

void CheckGaps::on_table(Instant now, Instant asked_at) {
  has_unclaimed_ = has_revived_ = lacks_history_ = false;
  first_table_at_ = earlier(first_table_at_, now);
  for (Server& server : table_.rows()) {
    if (!server.used || server.adoption.is_foreign() || !server.last_known().present) continue;
    const TaskRecord* const task = task_of(server, registry_);
    has_unclaimed_ = has_unclaimed_ || task == nullptr || task->is_remembered();
    if (first_table_at_ == now) {
      const Instant up_since = now - std::chrono::seconds(server.observed().unchanged_sec);
      server.gaps.was_inherited_ = !inputs_.options.writes_file || up_since + kBootTakes < inputs_.startup.started;
    }
    if (server.observed().present && shows_gap(now, asked_at, server, task)) doubt(now, server);
    judge_history(now, server);
    lacks_history_ = lacks_history_ || wants_history(now, server);
  }
}

/// Returns true if the server table shows a gap. Both the start and the end of an outage count, because a task that
/// replied while its port was down may have exited since.
bool CheckGaps::shows_gap(Instant now, Instant asked_at, Server& server, const TaskRecord* task) const {
  GapState& state = server.gaps;
  const Observed& observed = server.observed();
  const bool is_running = observed.op_state == 2;
  const Instant up_seen_at = std::exchange(state.up_seen_at_, is_running ? now : kNever);
  const std::uint32_t up_for = std::exchange(state.up_for_sec_, observed.unchanged_sec);
  const bool is_first = !std::exchange(state.was_seen_, true);
  // If a check is already disabled when first seen, and its last attempt could not connect, we assume that the previous
  // sidecar stopped it.
  const bool was_stopped = state.is_check_stopped_ || (is_first && observed.is_unreachable());
  state.is_check_stopped_ = was_stopped && observed.is_check_disabled;
  if (observed.in_maintenance()) {
    state.is_unreachable_ = false;
    // If a task is known only from the file that the previous sidecar saved, and its server is disabled, that sidecar
    // took the server out after it wrote the file. The task may have died, so count this as a gap.
    return is_first && task != nullptr && task->is_remembered() && observed.is_taken_out() && !server.slot.exists();
  }
  if (observed.check_reach == haproxy::CheckReach::kUnknown) return false;
  const bool is_unreachable = observed.is_unreachable();
  if (std::exchange(state.is_unreachable_, is_unreachable) != is_unreachable) {
    return is_unreachable || task == nullptr || task->reachability.has_failed() ||
           !registry_.claim_of(*task).has_just_waited(now, kCheckPassesWithin);
  }
  if (is_unreachable) {
    if (task == nullptr || registry_.claim_of(*task).needs_proof(now)) return false;
    // The server is still down. A proof by etcd lease renewal takes seconds, so demand it already, while stopping the
    // check is enough to keep requests away. Once the server is up, it could get requests before the proof arrives.
    return !task->is_present() || (task->by_key && endpoints_.can_ask(task->index) &&
                                   !registry_.claim_of(*task).has_doubt() && task->reachability.has_failed());
  }
  // The server was down between two readings if HAProxy's count of seconds since its last state change was reset.
  return is_running && up_seen_at != kNever &&
         (observed.unchanged_sec < up_for || std::chrono::seconds(observed.unchanged_sec) + 1s < asked_at - up_seen_at);
}

bool CheckGaps::wants_history(Instant now, const Server& server) const {
  if (server.gaps.is_history_known_ || server.adoption.is_foreign() || !server.observed().passes_check()) return false;
  return !is_claimed(server) && (!awaits_claims(now) || table_.used() <= kEarlyHistoriesMax) &&
         std::chrono::seconds(server.observed().unchanged_sec) < kRevivedWithin;
}

void CheckGaps::on_history(Instant now, Server& server, std::string_view reply) {
  if (!wants_history(now, server)) return;
  server.gaps.is_history_known_ = true;
  const haproxy::ServerName name = name_in_haproxy(server, registry_.server_prefix());
  server.gaps.was_revived_ = haproxy::was_down_by_check(reply, server.backend.view(), name.view());
  judge_history(now, server);
}

void CheckGaps::judge_history(Instant now, Server& server) {
  if (!server.gaps.was_revived_) return;
  if (awaits_claims(now)) {
    has_revived_ = true;
    return;
  }
  server.gaps.was_revived_ = false;
  if (!is_claimed(server)) doubt(now, server);
}

bool CheckGaps::awaits_claims(Instant now) const { return now - kClaimedWithin < first_table_at_; }

bool CheckGaps::is_claimed(const Server& server) const {
  const TaskRecord* const task = task_of(server, registry_);
  return task != nullptr && !task->is_remembered() && (task->is_present() || !endpoints_[task->index].is_only_found());
}

void CheckGaps::on_probe_result(Instant now, Server& server, ConnectResult result) {
  const ProbeHistory& probe = server.probe;
  const std::uint32_t silences = probe.silences;
  if (result == ConnectResult::kConnected) {
    const bool was_reached = server.observed().passes_check() && now - kAnyCheckFailsWithin >= probe.silent_since;
    const TaskRecord* const task = task_of(server, registry_);
    const bool was_silent =
        (silences >= ProbeHistory::kSilencesForDoubt && !was_reached) || (task != nullptr && task->silence.is_silent());
    if (task != nullptr && registry_.claim_of(*task).has_just_waited(now)) return;
    if (was_silent) doubt(now, server);
    if (task != nullptr && registry_.claim_of(*task).needs_proof(now)) endpoints_.ask(now, task->index);
  } else if (result != ConnectResult::kRefused && silences + 1 == ProbeHistory::kSilencesForDoubt) {
    // If HAProxy's check passes, the server is reachable, and the sidecar itself is cut off or short of CPU time.
    if (!server.observed().passes_check()) doubt(now, server);
  }
}

void CheckGaps::on_long_silence(Instant now, const TaskRecord& task) {
  const std::uint32_t row = table_.find(task.announcement->pool, task.server.view());
  if (row == ServerTable::kNone || !table_[row].decision().is_kept() || table_[row].gaps.evidence_.is_overdue) return;
  Server& server = table_[row];
  const ServerTraffic& traffic = server.traffic();
  const bool is_unanswered = traffic.last().retries > 0 || (traffic.is_http() && traffic.unanswered() > 0);
  if (is_unanswered || server.observed().check_reach == haproxy::CheckReach::kUnreachable) doubt(now, server, true);
}

void CheckGaps::on_ejection_ended(Instant now, const Server& server) {
  const TaskRecord* const task = task_of(server, registry_);
  if (task != nullptr && (task->owner != 0 || endpoints_.can_ask(task->index)))
    endpoints_.doubt(now, task->index, Endpoints::Doubt::kLocal);
}

void CheckGaps::doubt(Instant now, Server& server, bool at_once) {
  LocalEvidence& evidence = server.gaps.evidence_;
  evidence.doubted_at = earlier(evidence.doubted_at, now);
  evidence.is_overdue = evidence.is_overdue || at_once;
  if (task_of(server, registry_) != nullptr) endpoints_.doubt(now, server.task.record(), Endpoints::Doubt::kLocal);
  schedule_.plan_all();
}

Step CheckGaps::check_step(Instant now, const Server& server) {
  const Observed& observed = server.observed();
  if (!server.gaps.is_check_stopped_ && !observed.is_unreachable()) return Step::kNone;
  const TaskRecord* const task = task_of(server, registry_);
  const LocalEvidence& evidence = server.gaps.evidence_;
  const Instant closes_at = task != nullptr ? registry_.claim_of(*task).closes_at(now, evidence) : evidence.closes_at();
  const Instant since = closes_at == kNever ? kNever : closes_at - kConfirmWithin;
  if (observed.is_check_disabled) {
    const bool may_start = since == kNever || observed.in_maintenance();
    return server.gaps.is_check_stopped_ && may_start ? Step::kStartCheck : Step::kNone;
  }
  if (since == kNever || !observed.is_unreachable() || !observed.has_check) return Step::kNone;
  if (now >= since + kStopCheckAfter) return Step::kStopCheck;
  schedule_.plan_all_at(since + kStopCheckAfter);
  return Step::kNone;
}

bool CheckGaps::on_step(Instant now, Server& server, Step step) {
  // A state change made by shoal must not look like a gap.
  if (step != Step::kSetWeight) server.gaps.up_seen_at_ = kNever;
  if (step == Step::kStopCheck) poll_until_ = now + kLastCheckWithin;
  server.gaps.is_check_stopped_ = server.gaps.is_check_stopped_ || step == Step::kStopCheck;
  return server.gaps.is_check_stopped_;
}

Instant CheckGaps::next_poll(Instant now) const {
  if (lacks_history_ && awaits_claims(now)) return now == first_table_at_ ? now : now + kLastCheckPoll;
  if (now < poll_until_) return now + kLastCheckPoll;
  return (has_unclaimed_ || has_revived_) && awaits_claims(now) ? first_table_at_ + kClaimedWithin : kNever;
}

void CheckGaps::on_claimed(std::uint32_t row, const TaskRecord& task) {
  LocalEvidence& evidence = table_[row].gaps.evidence_;
  evidence.taken_at = kNever;
  if (!endpoints_[task.index].has_doubt() && !endpoints_[task.index].is_only_found()) evidence = {};
  unclaimed_.set(row, 0);
}

void CheckGaps::on_task_changed(const TaskRecord& task) {
  unclaimed_.each(endpoint_hash(task.endpoint()), [this](std::uint32_t row) { schedule_.plan(row); });
}

void CheckGaps::examine(Instant now, std::uint32_t row, const TaskRecord* task) {
  Server& server = table_[row];
  if (task != nullptr && endpoints_[task->index].is_only_found()) {
    const bool was_left_closed = server.observed().is_taken_out() && server.retry.last_batch() == 0;
    if (was_left_closed || server.gaps.evidence_.doubted_at != kNever) endpoints_.restore_doubt(now, task->index);
  }
  if (task != nullptr && task->is_present()) return;
  // Distrust a server that was restored from a file if its key is missing from etcd, because nothing has watched its
  // address since the file was written.
  const bool lacks_key = inputs_.startup.keys_read_at != kNever && has_name_of_a_key(server, registry_) &&
                         (task == nullptr || !registry_.claim_of(*task).was_proven_since({}));
  if (lacks_key && !server.gaps.was_inherited_ && !server.gaps.evidence_.is_overdue) {
    const Instant known_at = earlier(first_table_at_, inputs_.startup.started + kBootTakes);
    now >= known_at ? doubt(now, server, true) : schedule_.plan_all_at(known_at);
  }
  if (task != nullptr) return;
  const Endpoint endpoint = endpoint_of(server, registry_);
  unclaimed_.set(row, endpoint_hash(endpoint));
  const std::uint32_t index = endpoints_.occupant(endpoint);
  if (index == Registry::kNone) return;
  const TaskRecord* const moved = moved_task_of(server, registry_);
  if (moved != nullptr && !has_new_occupant(endpoint, *moved, registry_)) return;
  // This server has no task, but some task (the occupant) has its address. The server may still belong to the occupant,
  // in a backend that the occupant has yet to announce. A gossip task has the same server name in every backend, so a
  // different name rules that out. The names of servers for etcd keys and of `server-template` slots allow no such
  // conclusion.
  const TaskRecord& occupant = registry_[index];
  const bool is_named = !occupant.by_key && !server.slot.exists() && !has_name_of_a_key(server, registry_);
  const bool has_own_server = !server.slot.exists() && occupant.announcement->pool == server.backend.view();
  const bool may_be_its_own = moved == nullptr && !has_own_server && !(is_named && server.name != occupant.server) &&
                              !registry_.knows_all_backends(index);
  Instant& at = server.gaps.evidence_.taken_at;
  at = earlier(at, may_be_its_own ? now + kOtherBackendsWithin : now);
}

}  // namespace shoal::sidecar
