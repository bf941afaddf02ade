#include "gossip/refused_networks.h"

#include <doctest/doctest.h>

namespace refused_networks_test {

using namespace shoal;
using gossip::RefusedNetworks;

TEST_CASE("one address of a refused network is told an hour") {
  RefusedNetworks networks;
  const Instant now{};
  CHECK(networks.is_news(now, IpAddress::v4(10, 8, 0, 1)));
  CHECK_FALSE(networks.is_news(now, IpAddress::v4(10, 8, 0, 1)));
  CHECK_FALSE(networks.is_news(now + 59min, IpAddress::v4(10, 8, 0, 2)));
  CHECK_FALSE(networks.is_news(now + 59min, *IpAddress::parse("::ffff:10.8.0.3")));
  CHECK(networks.is_news(now, IpAddress::v4(10, 8, 1, 1)));
  CHECK(networks.is_news(now, *IpAddress::parse("fd00::1")));
  CHECK_FALSE(networks.is_news(now, *IpAddress::parse("fd00::2")));
  CHECK(networks.is_news(now + 1h, IpAddress::v4(10, 8, 0, 2)));
  CHECK_FALSE(networks.is_news(now + 1h, IpAddress::v4(10, 8, 0, 1)));
}

TEST_CASE("of more networks than there are places nothing is told until an hour is over") {
  RefusedNetworks networks;
  Instant now{};
  int told = 0;
  for (int i = 0; i < 200; ++i) told += networks.is_news(now, IpAddress::v4(10, 8, static_cast<std::uint8_t>(i), 1));
  CHECK(told == static_cast<int>(RefusedNetworks::kNetworksMax));
  now += 1h;
  CHECK(networks.is_news(now, IpAddress::v4(10, 8, 199, 1)));
}

}  // namespace refused_networks_test
