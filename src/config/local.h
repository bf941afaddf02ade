// The two settings that keep strangers out of a cluster without a key: node.local and gossip.public_needs_key. Both
// work through the defaults of other settings, so the rest of the program hardly knows of them.
#pragma once

#include <span>

#include "config/load.h"

namespace shoal::config {

/// With node.local, moves gossip and the services to loopback, and gives a task the local proxy as its seed. A setting
/// that needs another machine, or listens for one, becomes an error.
/// REQUIRES: the services are settled.
void settle_local(Loaded& loaded);

/// Limits the members to private addresses, if gossip.public_needs_key applies and gossip.allow is not set.
void settle_public_needs_key(Loaded& loaded);

/// Adds this host's addresses to a gossip.allow that one of the two has filled. A member on the same machine that is
/// not local advertises such an address.
void allow_own_addresses(Gossip& gossip, std::span<const IpAddress> addresses);

}  // namespace shoal::config
