// Checks whether HAProxy could bind the ports of a configuration. A reload must not find that out by trying: HAProxy
// then suspects its old process of holding the port, and makes that process refuse all clients for over two seconds.
#pragma once

#include <sys/types.h>

#include <string>

#include "config/config.h"
#include "proxy/proxy_config.h"

namespace shoal::app {

/// Each message names the first address that cannot be bound. It is empty if there is none, or if that is unknown.
struct PortFaults {
  std::string of_proxy;  // This concerns proxy.http and proxy.https.
  std::string of_lines;
};

/// `master` is the master process of the proxy's running HAProxy, which hands its ports to its successor, or else 0.
[[nodiscard]] PortFaults check_ports(const config::Config& config, const proxy::Lines& lines, pid_t master);

}  // namespace shoal::app
