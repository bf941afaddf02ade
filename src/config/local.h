// Implements node.local and gossip.public_needs_key, which keep outsiders from joining a cluster that has no encryption
// key. Both work by changing the defaults of other settings, so little other code needs to know about them.
#pragma once

#include <span>

#include "config/load.h"

namespace shoal::config {

/// If node.local is set, binds gossip and the task's services to loopback, and by default makes a task join the proxy
/// on this host. Reports an error if gossip, a service, etcd, http.bind or rpc.bind is set to a non-loopback address.
/// REQUIRES: task.services has been filled in.
void settle_local(Loaded& loaded);

/// Restricts gossip to private addresses if gossip.public_needs_key is true, but neither an encryption key nor
/// gossip.allow is set.
void settle_public_needs_key(Loaded& loaded);

/// Adds this host's addresses to gossip.allow, if that list was filled by settle_local() or settle_public_needs_key()
/// and not by the user. This admits members on the same machine that do not advertise a loopback address.
void allow_own_addresses(Gossip& gossip, std::span<const IpAddress> addresses);

}  // namespace shoal::config
