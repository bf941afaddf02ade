// Picks a few of the other members at random, for queries that need not reach all of them.
#pragma once

#include <cstddef>
#include <vector>

#include "app/gossip/gossip_driver.h"

namespace shoal::app {

/// Returns up to `count` live members that have this role and for which `fits` returns true. The pointers are valid
/// until the member list changes.
[[nodiscard]] std::vector<const serf::Member*> sample_members(const GossipDriver& gossip, MemberRole role,
                                                              std::size_t count, bool (*fits)(const serf::Member&));

}  // namespace shoal::app
