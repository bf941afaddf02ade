#include "tls/issuer.h"

#include <doctest/doctest.h>

#include <fstream>
#include <random>
#include <sstream>

#include "base/endpoint.h"
#include "support/source_path.h"
#include "tls/name_constraints.h"
#include "tls/profile.h"

namespace shoal::tls::issuer_test {
namespace {

constexpr std::int64_t kYearMs = 365 * 86'400'000LL;

void fill_for_issuer(MutableBytes out) {
  static std::random_device device;
  for (std::uint8_t& byte : out) byte = static_cast<std::uint8_t>(device());
}

bool permits(const std::vector<std::string>& scope, std::string_view name) {
  Profile profile;
  profile.is_root = true;
  profile.terms.names = scope;
  profile.public_key = std::string("\x30\x00", 2);
  const std::string root = with_signature(part_to_sign(profile), "");
  const std::optional<NameConstraints> constraints = NameConstraints::of(as_bytes(root));
  const std::optional<IpAddress> address = IpAddress::parse(name);
  return !constraints ||
         constraints->judge(address ? kIpAddress : kDnsName, address ? address->raw() : as_bytes(name)) ==
             NameConstraints::Answer::kAllowed;
}

TEST_CASE("a root permits its names and nothing else of any kind") {
  for (const char* name : {"lan.test", "a.lan.test", "10.0.0.1"}) CHECK(permits({"10.0.0.1", "lan.test"}, name));
  for (const char* name : {"wlan.test", "10.0.0.2", "::1"}) CHECK_FALSE(permits({"10.0.0.1", "lan.test"}, name));
  for (const char* name : {"10.0.0.1", "::1"}) CHECK_FALSE(permits({"lan.test"}, name));
  CHECK_FALSE(permits({"10.0.0.1"}, "lan.test"));
}

TEST_CASE("an issuer with the same key reads back the terms, with any dates and any number of names") {
  Issuer first(&fill_for_issuer), second(&fill_for_issuer);
  REQUIRE(second.use_key(first.make_key().value()).ok());
  CHECK(first.name() == second.name());
  const std::vector<std::string> many(1000, std::string(60, 'a') + ".test");
  for (const Terms& terms :
       {Terms{{"10.0.0.1", "a.test"}, -3'600'000, kYearMs}, Terms{many, 79 * kYearMs, 89 * kYearMs}}) {
    const std::string root = first.issue_root(terms).value(), leaf = first.issue_leaf(terms).value();
    CHECK(second.read_root(root) == terms);
    CHECK(second.read_leaf(leaf) == terms);
    CHECK_FALSE(second.read_root(leaf));
    CHECK_FALSE(second.read_leaf(root));
  }
}

TEST_CASE("an issuer recognizes no certificate that is damaged, mixed up, or from another key") {
  Issuer issuer(&fill_for_issuer), other(&fill_for_issuer);
  const std::string key = issuer.make_key().value();
  REQUIRE(other.make_key().ok());
  CHECK(issuer.name() != other.name());
  const Terms terms{{"a.test"}, 0, kYearMs};
  const std::string root = issuer.issue_root(terms).value(), leaf = issuer.issue_leaf(terms).value();
  CHECK_FALSE(other.read_root(root));
  CHECK_FALSE(other.read_leaf(leaf));
  CHECK_FALSE(issuer.read_leaf(key + root));
  CHECK_FALSE(issuer.read_leaf(other.make_key().value() + leaf.substr(leaf.find("-----BEGIN CERT"))));
  for (std::size_t at = 0; at < root.size(); at += 5) {
    std::string damaged = root;
    damaged[at] = damaged[at] == 'A' ? 'B' : 'A';
    CHECK_FALSE(issuer.read_root(damaged));
    CHECK_FALSE(issuer.read_root(root.substr(0, at)));
  }
}

TEST_CASE("a key that is damaged is told from an intact key of another kind") {
  Issuer issuer(&fill_for_issuer);
  std::string key = issuer.make_key().value();
  char& in_the_secret = key[key.find('\n') + 30];
  in_the_secret = in_the_secret == 'A' ? 'B' : 'A';
  CHECK(issuer.use_key(key).error().code == Issuer::kDamagedKey);
  CHECK(issuer.use_key("").error().code == Issuer::kDamagedKey);
  std::ostringstream rsa;
  rsa << std::ifstream(source_path("test/unit/tls/pem/rsa.key")).rdbuf();
  CHECK(issuer.use_key(rsa.str()).error().message == "is not an ECDSA key on the curve P-256");
}

}  // namespace
}  // namespace shoal::tls::issuer_test
