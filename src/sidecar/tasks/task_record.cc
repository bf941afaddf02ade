#include "sidecar/tasks/task_record.h"

#include "base/backoff.h"

namespace shoal::sidecar {
namespace {

// Failed test connections are retried with exponential backoff. Shorter delays would spend the limited number of
// concurrent probes on dead addresses, and longer delays would keep a recovered task out of rotation.
constexpr Duration kProbeBackoffMin = 1s;
constexpr Duration kProbeBackoffMax = 30s;

Membership::State state_after(Membership::State before, MemberStatus status) {
  using State = Membership::State;
  switch (status) {
    case MemberStatus::kAlive:
    case MemberStatus::kSuspect:
    case MemberStatus::kRemembered: return State::kPresent;
    case MemberStatus::kFailed: return State::kFailed;
    case MemberStatus::kLeaving:
    case MemberStatus::kLeft: return State::kLeft;
    case MemberStatus::kReaped: return before == State::kFailed ? State::kFailed : State::kLeft;
  }
  SHOAL_UNREACHABLE();
}

}  // namespace

void Membership::update(Instant now, const IpAddress& address, MemberStatus status, std::uint64_t last_order) {
  const bool was_present = is_present();
  state_ = state_after(state_, status);
  status_ = status;
  if (!address.empty()) address_ = address;
  if (is_present()) {
    if (!was_present) back_since_ = now;
    gone_since_ = kNever;
  } else if (gone_since_ == kNever) {
    gone_since_ = now;
    order_when_gone_ = last_order;
  }
}

void LastAnnouncement::replace(Instant now, const announce::Announcement& value, bool is_same_start) {
  const bool was_ready = is_same_start && value_.state == announce::TaskState::kReady && !is_outdated();
  if (value.state != announce::TaskState::kReady) {
    ready_since_ = kNever;
  } else if (!was_ready || ready_since_ == kNever) {
    ready_since_ = now;
    became_ready_ = true;
  }
  value_ = value;
  exists_ = true;
  is_outdated_ = false;
  has_departed_ = has_departed_ && is_same_start;
}

void LastAnnouncement::set_departing(std::uint64_t seq) {
  value_.generation.seq = seq;
  value_.state = announce::TaskState::kDeparting;
}

void Confirmation::set_claim(Instant now, const announce::Announcement& claim) {
  if (!claim_) claimed_at_ = now;
  claim_ = claim;
}

void Reachability::begin_probe(std::uint64_t connect_id) {
  is_retry_ = has_failed();
  state_ = State::kProbing;
  connect_id_ = connect_id;
}

void Reachability::on_result(Instant now, ConnectResult result, Rng& rng) {
  result_ = result;
  if (result == ConnectResult::kConnected) {
    state_ = State::kReached;
    failures_ = 0;
    return;
  }
  state_ = State::kFailed;
  retry_at_ = now + rng.jittered(wait_after(failures_++, kProbeBackoffMin, kProbeBackoffMax));
}

}  // namespace shoal::sidecar
