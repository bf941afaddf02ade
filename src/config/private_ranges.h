// Which addresses the internet can reach.
#pragma once

#include <span>

#include "base/endpoint.h"

namespace shoal::config {

/// Returns the ranges that are not routed on the internet: RFC 1918, carrier-grade NAT, unique local, link-local and
/// loopback addresses.
[[nodiscard]] std::span<const Cidr> private_ranges();

/// Returns true for a host's address outside those ranges. A wildcard is no host's address.
[[nodiscard]] bool is_public(const IpAddress& address);

/// Returns true if one of the ranges contains the address.
[[nodiscard]] bool is_in(std::span<const Cidr> ranges, const IpAddress& address);

}  // namespace shoal::config
