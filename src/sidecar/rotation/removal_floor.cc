#include "sidecar/rotation/removal_floor.h"

#include <algorithm>
#include <cstdio>
#include <utility>

namespace shoal::sidecar {
namespace {

constexpr Duration kRetryWhenConnectsFull = 1s;
constexpr Duration kLifelineProbeMin = 5ms;
constexpr Duration kProbeAgainUnsure = 100ms;
constexpr Duration kProbeAgainAwaited = 500ms;

/// Takes requests, and is not on its way out. One that HAProxy's own check shows down does not.
bool is_staying(const Server& server) {
  return server.observed().in_rotation() && !server.floor.is_released() && !server.ejection.is_active();
}

bool is_at_its_task(const Server& server, const TaskRecord* task) {
  return task != nullptr && same_place(server.last_known().address, task->endpoint());
}

/// REQUIRES: the server is kept, and counted in `share`.
PoolShare without(PoolShare share, const Server& server) {
  if (server.floor.probe().refused() || !is_staying(server)) return share;
  if (share.staying > 0) --share.staying;
  if (share.answering > 0 && server.floor.probe().connected()) --share.answering;
  return share;
}

void report_hold(const Server& server, const PoolShare& others, std::uint32_t least, Reporter& report) {
  const bool silent = server.floor.probe().silent_since != kNever;
  char text[160];
  std::snprintf(text, sizeof text, "%s; without it %u of %u would stay, and haproxy.removal_floor requires %u%s",
                silent ? "connection to the server timed out" : "the server accepts connections",
                silent ? others.staying : others.answering, others.whole, least,
                silent ? "; removed after 5 minutes of timeouts" : "");
  ++report.counts().holds;
  report.log(EventKind::kServerHeld, server, text);
  report.status_changed(server);
}

std::string_view why_released(const Server& server, Ruling ruling) {
  if (server.floor.probe().refused()) return "the server refuses connections";
  return ruling == Ruling::kGivenUp ? "the server has been unreachable for 5 minutes" : "enough other servers remain";
}

}  // namespace

RemovalFloor::RemovalFloor(const GoalInputs& inputs, ServerTable& table, Connects& connects, PlanSchedule& schedule)
    : inputs_(inputs),
      table_(table),
      connects_(connects),
      schedule_(schedule),
      shares_(ServerTable::kBackendsMax + 1) {}

Wanted RemovalFloor::apply(Instant now, std::uint32_t row, const Wanted& goal, Reporter& report) {
  Server& server = table_[row];
  if (goal.ask == Ask::kNothing) {
    if (server.floor.is_asked()) reset(server, report);
    return goal;
  }
  const Observed& last = server.last_known();
  if (last.is_operators()) {
    // An operator's mark stays, whatever became of the member, until the member is forgotten.
    reset(server, report);
    Wanted left_alone = goal;
    if (!is_forgotten(now, server)) left_alone.goal = Goal::kOut;
    return left_alone;
  }
  if (!server.floor.is_asked()) {
    // After a reload `last` is the old process's state, even if the new one has just enabled the server.
    const bool is_enabled = server.observed().is_enabled() || (last.present ? last.is_enabled() : server.was_enabled());
    server.floor.stage_ = is_enabled ? Stage::kProbing : Stage::kReleased;
    forget_probe(server);
    report.file_changed();
  }
  const TaskRecord* const task = task_of(server, inputs_.registry);
  if (goal.is_unconfirmed && server.floor.is_kept()) {
    server.floor.is_withheld_ = true;
    release(server, kUnconfirmedText, report);
    if (server.observed().in_rotation()) has_shares_ = false;
  } else if (server.floor.is_withheld_ && task != nullptr && task->lapsed_at == kNever) {
    server.floor.is_withheld_ = false;
    server.floor.stage_ = Stage::kProbing;
    report.file_changed();
  }
  return server.floor.is_kept() ? apply_to_kept(now, row, goal, report) : apply_to_released(now, row, goal, report);
}

void RemovalFloor::release(Server& server, std::string_view why, Reporter& report) {
  report.file_changed();
  if (std::exchange(server.floor.stage_, Stage::kReleased) == Stage::kHeld)
    report.log(EventKind::kServerHoldEnded, server, why);
}

void RemovalFloor::reset(Server& server, Reporter& report) {
  const Stage before = std::exchange(server.floor, FloorState{}).stage();
  if (before == Stage::kHeld)
    report.log(EventKind::kServerHoldEnded, server, "its task is back, or has left gracefully");
  if (before != Stage::kNotAsked) report.file_changed();
}

void RemovalFloor::on_refusal(Server& server) {
  const bool was_to_leave = server.floor.is_released() && server.retry.last_step() == Step::kTakeOut;
  if (was_to_leave && server.observed().in_rotation()) server.floor.stage_ = Stage::kProbing;
}

/// One that HAProxy has lost is put back once its endpoint has accepted a connection, or by SavedStates.
Wanted RemovalFloor::goal_while_kept(const Server& server) const {
  const TaskRecord* const task = task_of(server, inputs_.registry);
  if (task == nullptr || (!server.observed().present && !server.floor.probe_.connected())) return {};
  return stay_in_rotation(*task);
}

Wanted RemovalFloor::apply_to_kept(Instant now, std::uint32_t row, const Wanted& goal, Reporter& report) {
  Server& server = table_[row];
  // SilentHosts has just probed a silent host.
  const TaskRecord* const task = task_of(server, inputs_.registry);
  if (!server.floor.probe_.answered && is_at_its_task(server, task) && task->silence.is_silent()) {
    server.floor.probe_.take(now, ConnectResult::kTimedOut);
  }
  // Without HAProxy's check only these probes tell a lost packet from a host that is gone.
  const std::uint32_t silences = server.floor.probe_.silences;
  const bool is_unsure = silences > 0 && silences < kSilencesForLapse && !server.observed().has_check;
  const bool is_awaited = silences > 0 && server.identity.is_check_stopped();
  probe(now, row, is_unsure ? kProbeAgainUnsure : is_awaited ? kProbeAgainAwaited : kAskAgainHeld, report);
  PoolShare& share = share_of(now, server);
  // Backends beyond the limit share one number, so none of them has room.
  const bool is_counted = server.backend_number < ServerTable::kBackendsMax;
  const std::uint32_t least =
      is_counted ? least_staying(share.whole, inputs_.options.policy.removal_floor) : UINT32_MAX;
  const PoolShare others = without(share, server);
  const Ruling ruling = rule(now, goal.ask, server.floor.probe_, others, least);
  if (ruling == Ruling::kHold && goal.ask == Ask::kFloor && server.floor.stage_ != Stage::kHeld) {
    server.floor.stage_ = Stage::kHeld;
    report_hold(server, others, least, report);
  }
  if (ruling == Ruling::kWait || ruling == Ruling::kHold) return goal_while_kept(server);
  share = others;
  release(server, why_released(server, ruling), report);
  return apply_to_released(now, row, goal, report);
}

/// It is deleted once its endpoint is seen not to answer. One that answers may be cut off from this sidecar alone, and
/// stays in maintenance, ready to return.
Wanted RemovalFloor::apply_to_released(Instant now, std::uint32_t row, const Wanted& goal, Reporter& report) {
  Server& server = table_[row];
  const PlaceAnswer& answer = server.floor.probe_;
  server.floor.is_awaited_ = false;
  if (answer.refused()) return goal;
  if (!server.observed().present) {
    follow_absent(now, row, goal, report);
    return goal;
  }
  const bool is_awaited = server.floor.is_withheld_ && is_needed_back(now, server);
  probe(now, row, is_awaited ? kProbeAgainAwaited : kAskAgainOut, report);
  if (goal.goal != Goal::kAbsent) return goal;
  Wanted only_out = goal;
  only_out.goal = Goal::kOut;
  if (is_awaited || !answer.is_fresh(now)) return only_out;
  if (!answer.connected()) return goal;
  if (!is_forgotten(now, server)) return only_out;
  // Most likely somebody else has the address by now, unless it is this sidecar that is cut off.
  return is_short_of_living(now, server) ? only_out : goal;
}

/// A reload has removed it, where the runtime socket would have left it in maintenance. It counts as missing from its
/// backend for as long as it would there, so it is probed for as long.
void RemovalFloor::follow_absent(Instant now, std::uint32_t row, const Wanted& goal, Reporter& report) {
  Server& server = table_[row];
  const PlaceAnswer& answer = server.floor.probe_;
  const bool is_silent = answer.silent_since != kNever;
  if ((is_silent && goal.goal == Goal::kAbsent) || endpoint_to_probe(server).port == 0) return;
  probe(now, row, kAskAgainOut, report);
  server.floor.is_awaited_ = answer.connected() && is_short_of_living(now, server);
}

bool RemovalFloor::is_short_of_living(Instant now, const Server& server) {
  const PoolShare& share = share_of(now, server);
  return share.alive < least_staying(share.whole, inputs_.options.policy.removal_floor);
}

/// It is silent, and would be in rotation if its task confirmed it: the end of a partition is to be seen soon.
bool RemovalFloor::is_needed_back(Instant now, const Server& server) {
  const TaskRecord* const task = task_of(server, inputs_.registry);
  const Instant silent_since = server.floor.probe_.silent_since;
  if (task == nullptr || !task->can_confirm || silent_since == kNever || now - silent_since >= kSilentMost)
    return false;
  const PoolShare& share = share_of(now, server);
  return task->is_present() || share.staying < least_staying(share.whole, inputs_.options.policy.removal_floor);
}

bool RemovalFloor::is_forgotten(Instant now, const Server& server) const {
  if (const TaskRecord* const task = task_of(server, inputs_.registry)) {
    return task->membership.status() == MemberStatus::kReaped;
  }
  const Instant since = server.task.unclaimed_since();
  return since != kNever && now >= since + inputs_.options.policy.forget_after;
}

/// It has left because its member was called gone. Its backend does not count as smaller for that.
bool RemovalFloor::is_missing(Instant now, const Server& server, const Wanted& goal) const {
  if (goal.ask == Ask::kNothing || server.floor.probe_.refused() || !server.floor.is_released()) return false;
  if (server.observed().present || server.floor.is_awaited_ || task_of(server, inputs_.registry) != nullptr)
    return true;
  return !server.task.has_record() && !is_forgotten(now, server);
}

bool RemovalFloor::needs_row(Instant now, const Server& server, const Wanted& goal) const {
  if (goal.ask == Ask::kNothing) return false;
  if (!server.floor.is_asked()) return server.was_enabled() && task_of(server, inputs_.registry) != nullptr;
  return server.floor.is_kept() || is_missing(now, server, goal);
}

PoolShare& RemovalFloor::share_of(Instant now, const Server& server) {
  if (!std::exchange(has_shares_, true)) {
    shares_.reset();
    for (std::uint32_t row = 0; row < table_.size(); ++row) {
      const Server& each = table_[row];
      if (!each.used || each.adoption.is_foreign() || each.last_known().is_operators()) continue;
      count(now, each, shares_[each.backend_number]);
    }
  }
  return shares_[server.backend_number];
}

void RemovalFloor::count(Instant now, const Server& server, PoolShare& share) const {
  const Observed& observed = server.observed();
  const Wanted goal = goal_of(now, server, inputs_);
  if (goal.ask == Ask::kNothing) {
    if (is_leaving(goal.goal)) return;  // For another reason: it is no part of the backend any more.
    if (server.share.standby() != Standby::kNo) return;
    const TaskRecord* const task = task_of(server, inputs_.registry);
    if (!observed.is_enabled()) {
      // Its key is back and it is about to return: the others must not leave meanwhile.
      const bool is_back = observed.present && task != nullptr && task->by_key;
      if (is_back || server.ejection.is_active() || server.ejection.is_ending(now)) ++share.whole;
      return;
    }
    ++share.whole;
    if (task != nullptr && !is_at_its_task(server, task)) return;  // It is out for a moment, to get its new address.
    share.alive += is_staying(server) ? 1 : 0;
  } else {
    const bool counts = server.floor.is_released()
                            ? is_missing(now, server, goal)
                            : !server.floor.probe_.refused() && (observed.present || server.was_enabled());
    if (!counts) return;
    ++share.whole;
  }
  if (!is_staying(server)) return;
  ++share.staying;
  share.answering += goal.ask == Ask::kNothing || server.floor.probe_.connected() ? 1 : 0;
}

Duration RemovalFloor::probe_interval(Instant now, const Server& server, Duration usual) const {
  const TaskRecord* const task = task_of(server, inputs_.registry);
  if (task == nullptr) return usual;
  // A killed task's lifeline may end a moment before its port closes, so early answers say little: the interval is as
  // long as the time from the end of the lifeline to the last answer.
  if (task->cut_since != kNever) {
    return std::clamp<Duration>(server.floor.probe_.at - task->cut_since, kLifelineProbeMin, usual);
  }
  const Instant gone_since = task->membership.gone_since();
  if (!task->by_key || gone_since == kNever || now >= gone_since + kKeyOwnerStopsWithin) return usual;
  return quick_probe_interval(table_.used(), usual);
}

Endpoint RemovalFloor::endpoint_to_probe(const Server& server) const {
  const Endpoint endpoint = endpoint_of(server, inputs_.registry);
  return endpoint.port != 0 || server.last_known().present ? endpoint : server.floor.probed_;
}

void RemovalFloor::probe(Instant now, std::uint32_t row, Duration usual_interval, Reporter& report) {
  Server& server = table_[row];
  PlaceAnswer& answer = server.floor.probe_;
  if (answer.connect != 0) return;  // Its result will start the next pass.
  if (answer.answered) {
    const Instant due = answer.at + probe_interval(now, server, usual_interval);
    if (now < due) return schedule_.plan_all_at(due);
  }
  const Endpoint endpoint = server.floor.probed_ = endpoint_to_probe(server);
  if (endpoint.port == 0 || endpoint.addr.empty()) {
    answer.take(now, ConnectResult::kRefused);  // HAProxy has no address to send requests to either.
    return schedule_.plan_all();
  }
  answer.connect = connects_.ask(Connect::Before::kLeaving, {row, report.instance()}, endpoint);
  if (answer.connect == 0) schedule_.plan_all_at(now + kRetryWhenConnectsFull);
}

void RemovalFloor::on_probe_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result) {
  Server& server = table_[row];
  const Registry& registry = inputs_.registry;
  schedule_.plan_all();
  if (!same_place(endpoint_to_probe(server), connect.place)) {  // It has moved, and is probed again.
    server.floor.probe_.connect = 0;
    return;
  }
  // If it is unclaimed or its task has moved away, the answer may be another task's.
  const TaskRecord* const task = task_of(server, registry);
  const bool is_its_tasks = task != nullptr && same_place(task->endpoint(), connect.place);
  const bool is_anothers = result == ConnectResult::kConnected && !is_its_tasks && registry.is_taken(connect.place);
  server.floor.probe_.take(now, is_anothers ? ConnectResult::kRefused : result);
}

}  // namespace shoal::sidecar
