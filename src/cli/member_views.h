// What the member lists of the shoals on one host say about their clusters.
#pragma once

#include <vector>

#include "admin/api.h"

namespace shoal::cli {

/// Returns true for the list of a shoal with `gossip.enabled = false`, which has only that shoal, without a port.
[[nodiscard]] bool is_without_gossip(const std::vector<admin::Member>& members);

/// Returns true if each list shares a living member with the first one. REQUIRES: `views` is not empty.
[[nodiscard]] bool is_one_cluster(const std::vector<std::vector<admin::Member>>& views);

}  // namespace shoal::cli
