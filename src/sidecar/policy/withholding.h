// A task on standby may have the route options `auth` or `allow` while its routes have those of another version. A
// weight of 0 is not enough for such a task, because a client with a cookie could still reach it.
#pragma once

#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// Returns the decision for a server whose protection is not in force. The server stays in maintenance, and counts as
/// on standby if it is healthy. decide() need not know of this, because it takes no server out before HAProxy shows the
/// replacement in rotation.
[[nodiscard]] inline Decision withheld(Decision planned) {
  if (planned.goal == Goal::kOut || planned.goal == Goal::kAbsent) return planned;
  Decision out = planned;
  out.goal = Goal::kOut;
  out.weight = 0;
  out.is_deferred = false;
  out.awaits_protection = wants_rotation(planned.goal) && planned.weight > 0 && !planned.is_idle_backup;
  const bool is_healthy = planned.goal == Goal::kInRotation && planned.hold == Hold::kNone;
  out.standby = is_healthy ? Standby::kInMaintenance : Standby::kNo;
  if (planned.hold != Hold::kNone) out.hold = Hold::kReleased;
  if (planned.mark == Mark::kDrain) out.mark = Mark::kClosedDrain;
  if (planned.goal != Goal::kDrain) out.cause = Cause::kWithheld;
  return out;
}

}  // namespace shoal::sidecar
