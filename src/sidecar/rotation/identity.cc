#include "sidecar/rotation/identity.h"

#include <utility>

#include "sidecar/table/server_goal.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kOtherBackendsWithin = 2s;  // From a task's first announcement to those of its other backends.
constexpr Duration kStopCheckAfter = 250ms;    // A task that lives has answered by then, as a rule.
// A check that is under way when it is stopped can still bring the server up.
constexpr Duration kLastCheckWithin = 3s;
constexpr Duration kLastCheckPoll = 250ms;
constexpr Duration kCheckPassesWithin = 10s;  // From its restart until a table shows that.
constexpr Duration kClaimedWithin = 3s;       // After a restart of the sidecar, as a rule.
constexpr Duration kRevivedWithin = 10min;
// A reload resets HAProxy's count of failed checks, so up to this many servers have it read at the sidecar's start.
// With more, it is read after kClaimedWithin, and only for the servers that no task has claimed.
constexpr std::size_t kEarlyHistoriesMax = 256;
constexpr Duration kAnyCheckFailsWithin = 2min;  // Of a silence, however rarely it runs.

}  // namespace

void IdentityGuard::on_table(Instant now, Instant asked_at) {
  has_unclaimed_ = has_revived_ = lacks_history_ = false;
  first_table_at_ = earlier(first_table_at_, now);
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    Server& server = table_[row];
    const bool is_ours = server.used && !server.adoption.is_foreign() && server.last_known().present;
    const TaskRecord* const task = is_ours ? task_of(server, registry_) : nullptr;
    const std::uint64_t key = is_ours && task == nullptr ? Registry::place_key(server.last_known().address) : 0;
    has_unclaimed_ = has_unclaimed_ || key != 0;
    if (std::exchange(unclaimed_[row], key) != key && key != 0) judge_unclaimed(now, row);
    if (is_ours && server.observed().present && has_lapsed(now, asked_at, server, task)) note_lapse(now, server);
    if (!is_ours) continue;
    judge_history(now, server);
    lacks_history_ = lacks_history_ || wants_history(now, server);
  }
}

/// Both ends of an outage count: a task that answered while its endpoint was down may have gone since.
bool IdentityGuard::has_lapsed(Instant now, Instant asked_at, Server& server, const TaskRecord* task) {
  IdentityState& state = server.identity;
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
           !task->has_just_waited(now, kCheckPassesWithin);
  }
  if (is_unreachable) {
    if (task == nullptr || task->needs_confirmation()) return false;
    // A key's answer takes seconds: it is better awaited with the check stopped than after the server is up again.
    return !task->is_present() || (task->by_key && task->can_confirm && task->reachability.has_failed());
  }
  // It was down between two readings: HAProxy's time since the last change, in whole seconds, has started again.
  return is_running && up_seen_at != kNever &&
         (observed.unchanged_sec < up_for || std::chrono::seconds(observed.unchanged_sec) + 1s < asked_at - up_seen_at);
}

bool IdentityGuard::wants_history(Instant now, const Server& server) const {
  if (server.identity.is_history_known_ || server.adoption.is_foreign() || !server.observed().passes_check())
    return false;
  return !is_claimed(server) && (!awaits_claims(now) || table_.used() <= kEarlyHistoriesMax) &&
         std::chrono::seconds(server.observed().unchanged_sec) < kRevivedWithin;
}

void IdentityGuard::on_history(Instant now, Server& server, std::string_view reply) {
  if (!wants_history(now, server)) return;
  server.identity.is_history_known_ = true;
  const haproxy::ServerName name = name_in_haproxy(server, registry_.server_prefix());
  server.identity.was_revived_ = haproxy::was_down_by_check(reply, server.backend.view(), name.view());
  judge_history(now, server);
}

void IdentityGuard::judge_history(Instant now, Server& server) {
  if (!server.identity.was_revived_) return;
  if (awaits_claims(now)) {
    has_revived_ = true;
    return;
  }
  server.identity.was_revived_ = false;
  if (!is_claimed(server)) note_lapse(now, server);
}

bool IdentityGuard::awaits_claims(Instant now) const { return now - kClaimedWithin < first_table_at_; }

bool IdentityGuard::is_claimed(const Server& server) const {
  const TaskRecord* const task = task_of(server, registry_);
  return task != nullptr && !task->is_remembered();
}

void IdentityGuard::on_probe_result(Instant now, Server& server, ConnectResult result) {
  const PlaceAnswer& probe = server.floor.probe();
  const std::uint32_t silences = probe.silences;
  if (result == ConnectResult::kConnected) {
    const bool was_reached = server.observed().passes_check() && now - kAnyCheckFailsWithin >= probe.silent_since;
    const TaskRecord* const task = task_of(server, registry_);
    const bool was_silent =
        (silences >= kSilencesForLapse && !was_reached) || (task != nullptr && task->silence.is_silent());
    if (task != nullptr && task->has_just_waited(now)) return;
    if (was_silent || server.identity.lapsed_at_ != kNever) note_lapse(now, server);
  } else if (result != ConnectResult::kRefused && silences + 1 == kSilencesForLapse) {
    // While its check passes HAProxy reaches it, and it is the sidecar that is cut off or starved.
    if (!server.observed().passes_check()) note_lapse(now, server);
  }
}

void IdentityGuard::on_ejection_ended(Instant now, const Server& server) {
  const TaskRecord* const task = task_of(server, registry_);
  if (task != nullptr && task->owner != 0) registry_.doubt(now, server.task.record());
}

void IdentityGuard::note_lapse(Instant now, Server& server) {
  server.identity.lapsed_at_ = earlier(server.identity.lapsed_at_, now);
  if (task_of(server, registry_) != nullptr) registry_.doubt(now, server.task.record());
  schedule_.plan_all();
}

Step IdentityGuard::check_step(Instant now, const Server& server) {
  const Observed& observed = server.observed();
  if (!server.identity.is_check_stopped_ && !observed.is_unreachable()) return Step::kNone;
  const Instant since = lapsed_since(server, task_of(server, registry_));
  if (observed.is_check_disabled) {
    const bool may_start = since == kNever || observed.in_maintenance();
    return server.identity.is_check_stopped_ && may_start ? Step::kStartCheck : Step::kNone;
  }
  if (since == kNever || !observed.is_unreachable() || !observed.has_check) return Step::kNone;
  if (now >= since + kStopCheckAfter) return Step::kStopCheck;
  schedule_.plan_all_at(since + kStopCheckAfter);
  return Step::kNone;
}

bool IdentityGuard::on_step(Instant now, Server& server, Step step) {
  if (step != Step::kSetWeight) server.identity.up_seen_at_ = kNever;  // This change of state is no lapse.
  if (step == Step::kStopCheck) poll_until_ = now + kLastCheckWithin;
  server.identity.is_check_stopped_ = server.identity.is_check_stopped_ || step == Step::kStopCheck;
  return server.identity.is_check_stopped_;
}

Instant IdentityGuard::next_poll(Instant now) const {
  if (lacks_history_ && awaits_claims(now)) return now == first_table_at_ ? now : now + kLastCheckPoll;
  if (now < poll_until_) return now + kLastCheckPoll;
  return (has_unclaimed_ || has_revived_) && awaits_claims(now) ? first_table_at_ + kClaimedWithin : kNever;
}

void IdentityGuard::on_claimed(Server& server, const TaskRecord& task) {
  server.identity.displaced_at_ = kNever;
  if (task.lapsed_at == kNever) server.identity.lapsed_at_ = kNever;
}

void IdentityGuard::on_task_changed(Instant now, const TaskRecord& task) {
  if (!has_unclaimed_ || !task.occupies_endpoint()) return;
  const std::uint64_t key = Registry::place_key(task.endpoint());
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    if (unclaimed_[row] == key) judge_unclaimed(now, row);
  }
}

void IdentityGuard::judge_unclaimed(Instant now, std::uint32_t row) {
  Server& server = table_[row];
  if (!server.used || !server.last_known().present || task_of(server, registry_) != nullptr) return;
  const std::uint32_t index = registry_.find_occupant(server.last_known().address);
  if (index == Registry::kNone) return;
  // It may be the occupant's own, in a backend that it is about to announce. Only a name from gossip can rule that out.
  const TaskRecord& occupant = registry_[index];
  const bool is_named = !occupant.by_key && !server.slot.exists() && !has_name_of_a_key(server, registry_);
  const bool may_be_its_own = !(is_named && server.name != occupant.server) && !registry_.knows_all_backends(index);
  Instant& at = server.identity.displaced_at_;
  at = earlier(at, may_be_its_own ? now + kOtherBackendsWithin : now);
  schedule_.plan(row);
}

}  // namespace shoal::sidecar
