// Converts serf's status of a member to the MemberStatus that the rest of shoal uses.
#pragma once

#include "base/member_status.h"
#include "serf/node.h"

namespace shoal::gossip {

/// `member` is null if serf has reaped the member, that is, removed it from its table.
[[nodiscard]] MemberStatus member_status(serf::MemberEventKind kind, const serf::Member* member);

}  // namespace shoal::gossip
