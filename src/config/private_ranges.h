// Classifies IP addresses as public or private.
#pragma once

#include <span>

#include "base/endpoint.h"

namespace shoal::config {

/// Returns the ranges that are not routed on the internet: RFC 1918, carrier-grade NAT, unique local, link-local and
/// loopback addresses.
[[nodiscard]] std::span<const Cidr> private_ranges();

/// Returns true if the address is outside private_ranges(). Returns false for the wildcards 0.0.0.0 and [::].
[[nodiscard]] bool is_public(const IpAddress& address);

[[nodiscard]] bool is_in(std::span<const Cidr> ranges, const IpAddress& address);

}  // namespace shoal::config
