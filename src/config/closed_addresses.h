// Decides on which of the host's addresses a worker's port must be closed, so that clients cannot bypass the proxy.
#pragma once

#include <span>
#include <vector>

#include "config/config.h"

namespace shoal::config {

/// Returns true if the service is meant for this machine alone, whatever addresses the machine gets later.
[[nodiscard]] bool is_for_loopback(const Config& config, const Service& service);

/// Returns those of the `host`'s addresses on which the service's port must be closed. These are the public addresses
/// that the task neither advertises nor names in the service's `listen`. With node.local, they include the private
/// ones.
[[nodiscard]] std::vector<IpAddress> closed_addresses(const Config& config, const Service& service,
                                                      const IpAddress& advertised, std::span<const IpAddress> host);

}  // namespace shoal::config
