#include "gossip/admission.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "config/private_ranges.h"

namespace shoal::gossip::admission_test {
namespace {

IpAddress address(std::string_view text) { return IpAddress::parse(text).value_or(IpAddress()); }
Cidr range(std::string_view text) { return Cidr::parse(text).value_or(Cidr()); }

/// A node without a key, on a host with a private and a public address.
struct Keyless {
  Keyless() {
    settings.gossip.bind.addr = address("0.0.0.0");
    settings.gossip.join = {{config::Seed::Kind::kHost, {}, "proxy", 7946, "proxy"}};
    advertise("10.0.0.1");
  }
  void advertise(std::string_view text) {
    admission.on_host({address("127.0.0.1"), address("10.0.0.1"), address("203.0.113.1")}, address(text));
  }
  bool resolve(std::string_view text, std::string_view seed = "proxy") {
    const Endpoint at{address(text), 7946};
    return admission.on_seed(seed, {&at, 1}, [this](const IpAddress& one) { return one == member; });
  }
  [[nodiscard]] bool admits(std::string_view text) const {
    const std::vector<Cidr> ranges = admission.ranges();
    return ranges.empty() || config::is_in(ranges, address(text));
  }
  [[nodiscard]] std::string verdict() const {
    const auto found = admission.exposure();
    return found ? std::string(found->severity.text()) + ":" + found->seen.substr(found->seen.find(" admits")) : "";
  }

  config::Config settings;
  Admission admission{settings};
  IpAddress member;
};

TEST_CASE_FIXTURE(Keyless, "without a key, private addresses and the host's own are admitted") {
  for (const char* text : {"127.0.0.1", "192.168.1.1", "fd00::1", "203.0.113.1", "::ffff:10.0.0.2"})
    CHECK(admits(text));
  for (const char* text : {"203.0.113.2", "2001:db8::1", "::ffff:203.0.113.2"}) CHECK_FALSE(admits(text));
  CHECK(admission.ignores(address("203.0.113.2")));
  CHECK(verdict() == "info: admits private addresses");
}

TEST_CASE_FIXTURE(Keyless, "a seed's public address is admitted for as long as the seed or a member has it") {
  CHECK(resolve("198.51.100.1"));
  CHECK_FALSE(resolve("198.51.100.1"));
  CHECK(verdict() == "error: admits the public range 198.51.100.1/32");
  member = address("198.51.100.1");
  CHECK(resolve("198.51.100.2"));
  CHECK((admits("198.51.100.1") && admits("198.51.100.2") && !admits("198.51.100.3")));
  member = {};
  CHECK(resolve("198.51.100.2"));
  CHECK_FALSE(admits("198.51.100.1"));
  settings.gossip.join[0].text = "other";
  CHECK(resolve("10.0.0.9", "other"));
  CHECK_FALSE(admits("198.51.100.2"));
}

TEST_CASE_FIXTURE(Keyless, "a node that is meant for one host admits only that host") {
  SUBCASE("by default") { settings.gossip.is_loopback_by_default = true; }
  SUBCASE("because its seed listens on loopback") { advertise("127.0.0.1"); }
  SUBCASE("because its sidecar has turned up on loopback") { CHECK(admission.on_sidecar(address("127.0.0.1"))); }
  SUBCASE("with node.local, even if it has a key") {
    settings.node.local = true;
    settings.gossip.keyring_file = "keyring.json";
  }
  CHECK((admits("127.0.0.2") && admits("10.0.0.1") && !admits("10.0.0.2")));
  CHECK(verdict().empty());
}

TEST_CASE_FIXTURE(Keyless, "a remote seed stays admitted although it has booted before its network") {
  advertise("127.0.0.1");
  CHECK(resolve("10.0.0.9"));
  static_cast<void>(admission.on_sidecar(address("127.0.0.1")));
  advertise("10.0.0.1");
  CHECK(admits("10.0.0.9"));
}

TEST_CASE_FIXTURE(Keyless, "a key admits everybody, and is no finding") {
  settings.gossip.keyring_file = "keyring.json";
  advertise("127.0.0.1");
  CHECK((admits("203.0.113.2") && verdict().empty()));
  settings.gossip.allow = {range("10.0.0.0/8")};
  CHECK((!admits("203.0.113.2") && !admission.ignores(address("203.0.113.2"))));
}

TEST_CASE_FIXTURE(Keyless,
                  "gossip.allow replaces the list, and is an error if it admits another host's public address") {
  const std::pair<const char*, const char*> rows[] = {
      {"10.1.0.0/16", "info: admits private addresses"},
      {"10.0.0.0/7", "error: admits the public range 10.0.0.0/7"},
      {"0.0.0.0/0", "error: admits the public range 0.0.0.0/0"},
      {"203.0.113.1/24", "error: admits the public range 203.0.113.1/24"},
      {"203.0.113.1", ""},
  };
  for (const auto& row : rows) {
    settings.gossip.allow = {range(row.first)};
    CHECK(admission.ranges().size() == 1);
    CHECK(verdict() == row.second);
  }
  settings.gossip.allow = {};
  settings.gossip.public_needs_key = false;
  CHECK(verdict() == "error: admits every public address");
}

}  // namespace
}  // namespace shoal::gossip::admission_test
