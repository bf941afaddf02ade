// Saves the share rules and the affected tasks' tags in the state file of the sidecar, the process beside HAProxy. A
// share rule splits a backend's requests by tag between tasks (instances of the user's server). A restarted sidecar can
// thus set the same weights before it has rejoined gossip.
#pragma once

#include "app/control/share_service.h"
#include "app/haproxy/pool_file.h"
#include "app/sidecar/sidecar_shares.h"
#include "app/sidecar/task_tags.h"
#include "sidecar/core.h"

namespace shoal::app {

/// Restores the rules and tags from `last`, the state file's contents, and makes `file` include them in future writes.
/// Call this before passing the servers in `last` to `core`. The other arguments must stay valid while `file` is in
/// use.
void keep_shares_in(PoolFile& file, const sidecar::LastPool& last, const sidecar::Core& core,
                    ShareService& share_service, SidecarShares& shares, TaskTags& tags);

}  // namespace shoal::app
