// On a host with IPv6 alone, 0.0.0.0 leads nowhere but to loopback. There the addresses that nobody has set become
// [::], which takes both families. An address that is set stays as it is.
#pragma once

#include "config/load.h"

namespace shoal::config {

/// REQUIRES: `loaded` has no errors. `has_v4_loopback`: the host has 127.0.0.1 at least.
/// Changes nothing if a seed is an IPv4 address of another host: then this host's own is only late.
void default_to_ipv6(Loaded& loaded, bool has_v4_loopback);

}  // namespace shoal::config
