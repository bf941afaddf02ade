#include "gossip/member_status.h"

#include "base/check.h"

namespace shoal::gossip {

MemberStatus member_status(serf::MemberEventKind kind, const serf::Member* member) {
  if (kind == serf::MemberEventKind::kReap || member == nullptr) return MemberStatus::kReaped;
  switch (member->status) {
    case serf::Status::kAlive: return MemberStatus::kAlive;
    case serf::Status::kLeaving: return MemberStatus::kLeaving;
    case serf::Status::kLeft: return MemberStatus::kLeft;
    case serf::Status::kNone:
    case serf::Status::kFailed: return MemberStatus::kFailed;
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::gossip
