#include "sidecar/gossip/answers.h"

#include "announce/idle_reasons.h"
#include "base/check.h"

namespace shoal::sidecar {
namespace {

using announce::Reason;
using announce::ReasonText;
using announce::TaskState;

template <typename AnyAnswer>
void quote_reason(const announce::Standing& standing, AnyAnswer& answer) {
  answer.reason_text = standing.reason_text;
  answer.by_operator = standing.by_operator;
}

/// The part of an answer that all have.
template <typename AnyAnswer>
AnyAnswer begin(const announce::Standing& standing, bool is_pending) {
  AnyAnswer answer;
  answer.server = standing.server;
  answer.proxies_up = standing.proxies_up;
  answer.proxies_total = standing.proxies_total;
  answer.watch = standing.watch;
  answer.pending = is_pending;
  if (is_pending) quote_reason(standing, answer);
  return answer;
}

bool is_in_force(TaskState said, const announce::Standing& standing) {
  switch (said) {
    case TaskState::kReady: return standing.in_rotation;
    case TaskState::kUnready:
    case TaskState::kDeparting: return standing.out;
    case TaskState::kUnknown: return false;
  }
  SHOAL_UNREACHABLE();
}

/// The member has not confirmed it yet.
bool is_claim(const Question& asked, const TaskRecord& record) {
  return record.confirmation.has_claim_of(asked.start_id);
}

/// HAProxy shows another start's server: no word of that is true for this one.
bool is_another_start(const Question& asked, const TaskRecord& record) {
  return record.announcement.exists() && asked.start_id != record.announcement->generation.start_id;
}

/// A depart came while it waited, or before.
bool is_overtaken(const Question& asked, const TaskRecord& record) {
  return asked.state != TaskState::kDeparting && record.departs();
}

}  // namespace

bool is_settled(const Question& asked, const TaskRecord& record, const announce::Standing& standing) {
  if (asked.kind == QueryKind::kDepart) return standing.out || standing.reason != Reason::kNone;
  if (is_claim(asked, record)) return false;
  if (is_another_start(asked, record) || is_overtaken(asked, record) ||
      record.announcement->state == TaskState::kUnknown)
    return true;
  return is_in_force(record.announcement->state, standing) || standing.reason != Reason::kNone;
}

announce::AnnounceAnswer answer_announce(const Question& asked, const TaskRecord& record,
                                         const announce::Standing& standing, bool is_pending) {
  auto answer = begin<announce::AnnounceAnswer>(standing, is_pending);
  answer.proxies_in_rotation = standing.proxies_in_rotation + standing.proxies_ejected + standing.proxies_standby;
  answer.move =
      is_claim(asked, record) || is_another_start(asked, record) ? announce::MoveStage::kMoving : standing.move;
  answer.holds = standing.holds;
  if (standing.lacks_route) answer.proxies_in_rotation = 0;
  if (is_pending && is_claim(asked, record)) {
    answer.reason_text =
        ReasonText("the task has not answered the sidecar's query; check that its gossip port is open");
    answer.by_operator = false;
  }
  if (is_pending || is_claim(asked, record)) {
    answer.pending = true;
  } else if (is_another_start(asked, record)) {
    answer.reason = Reason::kRetry;
    answer.reason_text = ReasonText("the sidecar knows another instance of this node; retry");
  } else if (is_overtaken(asked, record)) {
    answer.reason = record.announcement.has_departed() ? Reason::kFix : Reason::kRetry;
    answer.reason_text = ReasonText(record.announcement.has_departed()
                                        ? kHasDeparted
                                        : "the task has withdrawn; it returns with its next announcement");
  } else if (record.announcement->state == TaskState::kUnknown) {
    answer.reason = Reason::kRetry;
    answer.reason_text = ReasonText("the sidecar is too old to know the announced state; update it");
  } else if (is_in_force(record.announcement->state, standing)) {
    answer.accepted = true;
    const bool is_idle = standing.proxies_in_rotation == 0 && answer.proxies_in_rotation > 0;
    if (is_idle && record.announcement->state == TaskState::kReady) {
      const bool is_ejected = standing.proxies_ejected > 0;
      answer.idle = is_ejected ? announce::Idle::kEjected : announce::Idle::kOnStandby;
      answer.reason_text = ReasonText(is_ejected ? announce::kEjectedReason : announce::kOnStandbyReason);
    }
  } else {
    answer.pending = standing.reason == Reason::kNone;
    answer.reason = standing.reason;
    quote_reason(standing, answer);
  }
  return answer;
}

announce::DepartAnswer answer_depart(const announce::Standing& standing, bool is_pending) {
  auto answer = begin<announce::DepartAnswer>(standing, is_pending);
  answer.in_flight = standing.in_flight;
  answer.others = standing.others;
  if (is_pending) return answer;
  answer.accepted = standing.out;
  answer.drained = standing.out && standing.drained;
  if (standing.out) return answer;
  answer.pending = standing.reason == Reason::kNone;
  answer.reason = standing.reason;
  quote_reason(standing, answer);
  return answer;
}

}  // namespace shoal::sidecar
