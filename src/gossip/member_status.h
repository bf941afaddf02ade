// Serf's word of a member in everybody's.
#pragma once

#include "base/member_status.h"
#include "serf/node.h"

namespace shoal::gossip {

/// `member` is null for a reaped one.
[[nodiscard]] MemberStatus member_status(serf::MemberEventKind kind, const serf::Member* member);

}  // namespace shoal::gossip
