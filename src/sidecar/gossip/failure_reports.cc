#include "sidecar/gossip/failure_reports.h"

#include <utility>

namespace shoal::sidecar {
namespace {

// If gossip reports a task as failed although the task still responds to us, we query it again 1 s (4 rounds) after
// each response. It counts as failed if it does not respond within another second. A real failure is thus applied at
// most 2 s late.
constexpr Duration kDisputeRound = 250ms;
constexpr std::uint8_t kRoundsUntilAsked = 4;
constexpr std::uint8_t kRoundsUntilFailed = 8;
constexpr Duration kWarnAgainAfter = 10min;

}  // namespace

void FailureReports::on_member(Instant now, const Member& member, TaskOutbox& out) {
  const std::uint32_t index = registry_.find(member.name);
  if (index == Registry::kNone) return queries_.on_member(now, member, out);
  const TaskRecord& task = registry_[index];
  const bool was_live = task.peer.may_speak && task.has_server() && !task.announcement.has_departed() &&
                        registry_.claim_of(task).is_live();
  if (member.status == MemberStatus::kFailed && was_live && registry_.endpoints().can_ask(index)) {
    registry_.endpoints().ask(now, index);
    if (task.lifeline != 0 && !task.silence.is_silent()) return dispute(now, index, {kRoundsUntilAsked, true});
  }
  const bool has_left = member.status == MemberStatus::kLeaving || member.status == MemberStatus::kLeft;
  if (has_left && member.is_hearsay && was_live && registry_.endpoints().can_ask(index) && task.cut_since == kNever &&
      !task.silence.is_silent()) {
    registry_.endpoints().ask(now, index);
    return dispute(now, index, {kRoundsUntilAsked, true, member.status});
  }
  // Gossip is forgetting a task whose failure report we had not applied. Apply it first, or the task would appear to
  // have left gracefully.
  if (member.status == MemberStatus::kReaped && disputed_.contains(index)) fail(now, index);
  disputed_.erase(index);
  queries_.on_member(now, member, out);
}

void FailureReports::dispute(Instant now, std::uint32_t index, Dispute begun) {
  if (disputed_.empty()) next_round_at_ = now + kDisputeRound;
  disputed_.insert(index);
  disputes_[index] = begun;
}

bool FailureReports::on_answer(Instant now, std::uint32_t index, TaskOutbox& out) {
  TaskRecord& task = registry_[index];
  if (task.peer.may_speak && task.membership.has_failed() && registry_.endpoints().can_ask(index)) {
    dispute(now, index, {0, false});
    const TagMarks tags = task.tags.value_or(TagMarks{});
    queries_.on_member(now, {task.node, task.peer.endpoint, MemberStatus::kAlive, true, true, tags, task.token}, out);
    return false;
  }
  disputes_[index].rounds = 0;
  if (!disputed_.contains(index) || !disputes_[index].was_never_away) return false;
  if (disputes_[index].reported != MemberStatus::kFailed) {
    out.add(PushPull{task.node, task.peer.endpoint});
    return false;
  }
  const Instant before = std::exchange(task.peer.wrongly_failed_at, now);
  if (before == kNever || now - before > kDisputeRound * kRoundsUntilFailed) {
    out.add(PushPull{task.node, task.peer.endpoint});
  }
  return before == kNever || now - before > kWarnAgainAfter;
}

void FailureReports::on_deadline(Instant now) {
  next_round_at_ = now + kDisputeRound;
  disputed_.erase_if([&](std::uint32_t index) {
    const bool has_failed = ++disputes_[index].rounds >= kRoundsUntilFailed;
    if (has_failed) fail(now, index);
    if (disputes_[index].rounds == kRoundsUntilAsked) registry_.endpoints().ask(now, index);
    return has_failed;
  });
}

void FailureReports::fail(Instant now, std::uint32_t index) {
  registry_.on_member(now, registry_[index].node, {}, disputes_[index].reported);
}

}  // namespace shoal::sidecar
