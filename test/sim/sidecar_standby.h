// Determines when a healthy task's server is allowed to be on standby, that is, at weight 0, in maintenance or absent.
// This applies to idle backups and to versions with a 0% traffic share. VersionChecker and BackupChecker decide
// separately whether such a server should be getting requests.
#pragma once

#include "base/time.h"
#include "sim/sidecar_world.h"

namespace shoal::test {

/// Returns true if the task's server was allowed to have weight 0 at any time between `since` and now.
[[nodiscard]] bool may_lack_weight(const World& world, const Start& start, Instant since);
/// Returns true if the task's server was allowed to be in maintenance at any time between `since` and now. `shoal share
/// --move-clients` uses maintenance to move clients with a sticky cookie off a version that has a 0% share. So
/// does the sidecar for a version that has stood in.
[[nodiscard]] bool may_be_closed_by_rule(const World& world, const Start& start, Instant since);
/// Returns true if `server` is on standby and its task is allowed to be. Pass null if HAProxy has no server for the
/// task.
[[nodiscard]] bool stands_by(const World& world, const Start& start, const ModelServer* server);
/// Returns true if backup `a` has priority over backup `b`. Backups are ordered by node name.
[[nodiscard]] bool backup_precedes(const World& world, const Start& a, const Start& b);

}  // namespace shoal::test
