// Keeps gossip on loopback, if node.local asks for that or if nothing else would keep outsiders from joining. Both work
// by changing the defaults of other settings, so little other code needs to know about them.
#pragma once

#include "config/load.h"

namespace shoal::config {

/// If node.local is set, binds gossip and the task's services to loopback, and by default makes a task join the proxy
/// on this host. Reports an error if gossip, a service, etcd, http.bind or rpc.bind is set to a non-loopback address.
/// REQUIRES: task.services has been filled in.
void settle_local(Loaded& loaded);

/// Binds gossip to loopback if it has no key, and none of gossip.join, bind, advertise and allow names a network.
void settle_keyless_gossip(Loaded& loaded);

}  // namespace shoal::config
