// RefusedNetworks rate-limits the log messages about addresses that gossip.allow rejects, to one per network per hour.
// Many rejected tasks in one network come from a single configuration mistake, and an attacker who forges addresses
// must not be able to flood the log.
#pragma once

#include <cstdint>

#include "base/containers.h"
#include "base/endpoint.h"
#include "base/hash.h"
#include "base/time.h"

namespace shoal::gossip {

class RefusedNetworks {
 public:
  static constexpr Duration kPause = 1h;
  static constexpr std::size_t kNetworksMax = 32;  // At most this many networks are logged in any hour.

  /// Returns a hash of the address's network, which is its /24 for IPv4 and its /64 for IPv6.
  [[nodiscard]] static std::uint64_t network_of(const IpAddress& address) {
    const IpAddress host = address.unmapped();
    return hash64(host.raw().first(host.is_v4() ? 3 : 8));
  }

  /// Returns true if the address should be logged, and if so records that its network has been logged.
  [[nodiscard]] bool is_news(Instant now, const IpAddress& address) {
    const std::uint64_t network = network_of(address);
    Told* place = nullptr;
    for (Told& told : told_) {
      const bool is_over = now - told.at >= kPause;
      if (told.network == network && !is_over) return false;
      if (is_over) place = &told;
    }
    if (place != nullptr) {
      *place = {network, now};
    } else if (told_.full()) {
      return false;
    } else {
      told_.push_back({network, now});
    }
    return true;
  }

 private:
  struct Told {
    std::uint64_t network = 0;
    Instant at{};
  };
  InlineVector<Told, kNetworksMax> told_;
};

}  // namespace shoal::gossip
