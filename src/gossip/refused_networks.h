// Which addresses outside gossip.allow are told of: one of each network an hour. A network full of tasks is one
// mistake, and whoever makes addresses up shall not fill the log.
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
  static constexpr std::size_t kNetworksMax = 32;  // Of further ones nothing is told until an hour is over.

  /// Tells the networks apart: /24 of IPv4, /64 of IPv6.
  [[nodiscard]] static std::uint64_t network_of(const IpAddress& address) {
    const IpAddress host = address.unmapped();
    return hash64(host.raw().first(host.is_v4() ? 3 : 8));
  }

  /// Whether to tell it.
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
