// What the last pool's file needs so that a restarted sidecar gives the same shares before gossip is back: the rules,
// and the tags of the tasks whose weights depend on them.
#pragma once

#include "app/control/share_desk.h"
#include "app/haproxy/pool_file.h"
#include "app/sidecar/sidecar_shares.h"
#include "app/sidecar/task_tags.h"
#include "sidecar/core.h"

namespace shoal::app {

/// Takes both from `last`, before the core hears of its servers, and has `file` write them from now on. All but `last`
/// outlive the file's use.
void keep_shares_in(PoolFile& file, const sidecar::LastPool& last, const sidecar::Core& core, ShareDesk& desk,
                    SidecarShares& shares, TaskTags& tags);

}  // namespace shoal::app
