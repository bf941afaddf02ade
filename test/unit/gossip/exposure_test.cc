#include "gossip/exposure.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::gossip::exposure_test {
namespace {

IpAddress address(std::string_view text) { return IpAddress::parse(text).value_or(IpAddress()); }

config::Gossip bound_to(std::string_view text) {
  config::Gossip gossip;
  gossip.bind.addr = address(text);
  return gossip;
}

TEST_CASE("gossip without a key is judged by the widest address that leads to it") {
  const struct {
    std::string bind, host, advertised, member, verdict;
  } rows[] = {
      {"0.0.0.0", "203.0.113.1", "10.0.0.1", "", "error: listens on the public address 203.0.113.1"},
      {"::", "203.0.113.1", "10.0.0.1", "", "error: listens on the public address 203.0.113.1"},
      {"::", "2001:db8::1", "10.0.0.1", "", "error: listens on the public address 2001:db8::1"},
      {"203.0.113.1", "203.0.113.1", "", "", "error: listens on the public address 203.0.113.1"},
      {"0.0.0.0", "10.0.0.2", "203.0.113.1", "", "error: advertises the public address 203.0.113.1"},
      {"10.0.0.1", "10.0.0.2", "10.0.0.1", "203.0.113.2", "error: a member has the public address 203.0.113.2"},
      {"0.0.0.0", "2001:db8::1", "10.0.0.1", "", "info: listens on the private address 10.0.0.1"},
      {"10.0.0.1", "203.0.113.1", "10.0.0.1", "", "info: listens on the private address 10.0.0.1"},
      {"127.0.0.1", "203.0.113.1", "127.0.0.1", "", ""},
  };
  for (const auto& row : rows) {
    CAPTURE(row.bind);
    CAPTURE(row.host);
    const std::vector<IpAddress> host = {address("127.0.0.1"), address("10.0.0.1"), address(row.host)};
    const Surroundings around{host, address(row.advertised), address(row.member)};
    config::Gossip gossip = bound_to(row.bind);
    const auto found = judge_exposure(gossip, around);
    const std::size_t start = std::string_view("gossip has no key, and ").size();
    CHECK((found ? std::string(found->severity.text()) + ": " + found->seen.substr(start) : "") == row.verdict);
    gossip.keyring_file = "keyring.json";
    CHECK_FALSE(judge_exposure(gossip, around));
    gossip = bound_to(row.bind);
    gossip.enabled = false;
    CHECK_FALSE(judge_exposure(gossip, around));
  }
}

TEST_CASE("gossip.allow changes what a stranger can do, but is no key") {
  for (const std::string range : {"10.1.0.0/16", "10.0.0.0/7", "0.0.0.0/0"}) {
    config::Gossip gossip = bound_to("203.0.113.1");
    gossip.allow = {Cidr::parse(range).value_or(Cidr())};
    const admin::Finding found = judge_exposure(gossip, {}).value_or(admin::Finding());
    CHECK(found.severity == admin::kError);
    CHECK(found.matters.starts_with("members from public addresses are refused") == (range == "10.1.0.0/16"));
  }
}

}  // namespace
}  // namespace shoal::gossip::exposure_test
