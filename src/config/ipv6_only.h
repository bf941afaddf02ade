// Adjusts the default listen addresses on an IPv6-only host, where a socket on 0.0.0.0 is reachable only over loopback.
// Wildcard defaults become [::], which accepts both IPv4 and IPv6. Addresses that the user has set are left alone,
// except a service's 0.0.0.0 with port 0 or with task.attach.
#pragma once

#include "config/load.h"

namespace shoal::config {

/// Switches the defaults to IPv6. If the host lacks 127.0.0.1 (`has_v4_loopback` is false), a bare port in http.bind
/// moves to [::1]. Does nothing if gossip.join has the IPv4 address of another host. Such a setting shows that the
/// network uses IPv4, so this host probably just has not been given its IPv4 address yet.
/// REQUIRES: `loaded` has no errors.
void default_to_ipv6(Loaded& loaded, bool has_v4_loopback);

}  // namespace shoal::config
