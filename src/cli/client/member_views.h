// Inspects the member lists of the shoal processes on one host, to tell whether they use gossip and share a cluster.
#pragma once

#include <vector>

#include "admin/api.h"

namespace shoal::cli {

/// Returns true if the list comes from a process with `gossip.enabled = false`. Such a list contains only that process,
/// with port 0.
[[nodiscard]] bool is_without_gossip(const std::vector<admin::Member>& members);

/// Returns true if each list shares a living member with the first one. REQUIRES: `views` is not empty.
[[nodiscard]] bool is_one_cluster(const std::vector<std::vector<admin::Member>>& views);

}  // namespace shoal::cli
