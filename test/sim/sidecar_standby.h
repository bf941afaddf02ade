// Says in which states the manual allows the server of a healthy task to be, other than in rotation with its own
// weight. Whether such a server must or must not get requests is for the checkers of versions and backups to say.
#pragma once

#include "base/time.h"
#include "sim/sidecar_world.h"

namespace shoal::test {

/// Returns true if the task's server may have had weight 0 at some time from `since` on.
[[nodiscard]] bool may_lack_weight(const World& world, const Start& start, Instant since);
/// Returns true if `move-clients` may have kept the task's server in maintenance at some time from `since` on.
[[nodiscard]] bool may_be_closed_by_rule(const World& world, const Start& start, Instant since);
/// Returns true if the task may stand by, and `server` is in the state for that. `server` is null if HAProxy lacks it.
[[nodiscard]] bool stands_by(const World& world, const Start& start, const ModelServer* server);
/// Returns true if backup `a` comes before backup `b`, by the names of their nodes.
[[nodiscard]] bool backup_precedes(const World& world, const Start& a, const Start& b);

}  // namespace shoal::test
