#include "sidecar/rotation/check_gaps.h"

#include <utility>

#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kOtherBackendsWithin = 2s;  // From a task's first announcement to those of its other backends.
constexpr Duration kStopCheckAfter = 250ms;    // A task that lives has answered by then, as a rule.
// A check that is under way when it is stopped can still bring the server up.
constexpr Duration kLastCheckWithin = 3s;
constexpr Duration kLastCheckPoll = 250ms;
constexpr Duration kCheckPassesWithin = 10s;  // From its restart until a table shows that.
constexpr Duration kClaimedWithin = 3s;       // After a restart of the sidecar, as a rule.
constexpr Duration kBootTakes = 5s;           // Between the starts of HAProxy and of its sidecar.
constexpr Duration kRevivedWithin = 10min;
// A reload resets HAProxy's count of failed checks, so up to this many servers have it read at the sidecar's start.
// With more, it is read after kClaimedWithin, and only for the servers that no task has claimed.
constexpr std::size_t kEarlyHistoriesMax = 256;
constexpr Duration kAnyCheckFailsWithin = 2min;  // Of a silence, however rarely it runs.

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

/// Both ends of an outage count: a task that answered while its endpoint was down may have gone since.
bool CheckGaps::shows_gap(Instant now, Instant asked_at, Server& server, const TaskRecord* task) const {
  GapState& state = server.gaps;
  const Observed& observed = server.observed();
  const bool is_running = observed.op_state == 2;
  const Instant up_seen_at = std::exchange(state.up_seen_at_, is_running ? now : kNever);
  const std::uint32_t up_for = std::exchange(state.up_for_sec_, observed.unchanged_sec);
  const bool is_first = !std::exchange(state.was_seen_, true);
  // A stopped check whose last try got no connection is the last sidecar's doing.
  const bool was_stopped = state.is_check_stopped_ || (is_first && observed.is_unreachable());
  state.is_check_stopped_ = was_stopped && observed.is_check_disabled;
  if (observed.in_maintenance()) {
    state.is_unreachable_ = false;
    // The last sidecar took it out after it wrote the state file.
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
    // A key's answer takes seconds: it is better awaited with the check stopped than after the server is up again.
    return !task->is_present() || (task->by_key && endpoints_.can_ask(task->index) &&
                                   !registry_.claim_of(*task).has_doubt() && task->reachability.has_failed());
  }
  // It was down between two readings: HAProxy's time since the last change, in whole seconds, has started again.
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
    // While its check passes HAProxy reaches it, and it is the sidecar that is cut off or starved.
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
  if (step != Step::kSetWeight) server.gaps.up_seen_at_ = kNever;  // This change of state is no lapse.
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
  // Only a file speaks for it, etcd does not, and nobody has watched its endpoint meanwhile.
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
  // It may be the occupant's own, in a backend that it is about to announce. Only a name from gossip can rule that out.
  const TaskRecord& occupant = registry_[index];
  const bool is_named = !occupant.by_key && !server.slot.exists() && !has_name_of_a_key(server, registry_);
  const bool has_own_server = !server.slot.exists() && occupant.announcement->pool == server.backend.view();
  const bool may_be_its_own = moved == nullptr && !has_own_server && !(is_named && server.name != occupant.server) &&
                              !registry_.knows_all_backends(index);
  Instant& at = server.gaps.evidence_.taken_at;
  at = earlier(at, may_be_its_own ? now + kOtherBackendsWithin : now);
}

}  // namespace shoal::sidecar
