#include "certificates/local_ca/local_signer.h"

#include <doctest/doctest.h>

#include <random>

namespace shoal::certificates::local_signer_test {
namespace {

using Names = std::vector<std::string>;

constexpr std::int64_t kDayMs = 86'400'000, kHourMs = 3'600'000, kNowMs = 20'000 * kDayMs;

void fill_for_signer(MutableBytes out) {
  static std::random_device device;
  for (std::uint8_t& byte : out) byte = static_cast<std::uint8_t>(device());
}

struct Authority {
  LocalSigner signer{&fill_for_signer};
  std::optional<std::string> key, certificate;

  RootChange open(std::int64_t now_ms = kNowMs, const Names& domains = {}) {
    const LocalRoot root = signer.open("root.key", key, certificate, LocalScope(domains), now_ms).value();
    CHECK((root.change == RootChange::kNone) == (certificate == root.certificate));
    CHECK(to_text(root.change).empty() == (root.change <= RootChange::kFirst));
    CHECK((root.not_before_ms <= now_ms && now_ms < root.renew_at_ms));
    key = root.key;
    certificate = root.certificate;
    return root.change;
  }
};

TEST_CASE("the root is issued again with the same key, so that its leaves stay valid") {
  CHECK(check_local_signing().ok());
  Authority ca;
  CHECK(ca.open() == RootChange::kFirst);
  const std::string leaf = ca.signer.issue({"app.localhost"}, kNowMs).value().pem;
  CHECK(ca.open(kNowMs + 3285 * kDayMs) == RootChange::kNone);
  CHECK(ca.open(kNowMs + 3288 * kDayMs) == RootChange::kOld);
  CHECK(ca.open() == RootChange::kEarly);
  ca.certificate.reset();
  CHECK(ca.open() == RootChange::kLost);
  ca.certificate = leaf;
  CHECK(ca.open() == RootChange::kDamaged);
  CHECK(ca.open(kNowMs, {"lan.test", "10.0.0.1"}) == RootChange::kScope);
  CHECK(ca.open(kNowMs, {"10.0.0.1", "lan.test"}) == RootChange::kNone);
  CHECK(ca.signer.inspect(leaf));
}

TEST_CASE("only a lost or damaged key is replaced") {
  Authority ca;
  ca.open();
  const std::string leaf = ca.signer.issue({"app.localhost"}, kNowMs).value().pem;
  ca.key.reset();
  CHECK(ca.open() == RootChange::kKeyLost);
  CHECK_FALSE(ca.signer.inspect(leaf));
  ca.key = std::string(200, '\0');
  CHECK(ca.open() == RootChange::kKeyDamaged);
  const auto locked = ca.signer.open("root.key", "-----BEGIN ENCRYPTED PRIVATE KEY-----", {}, LocalScope({}), kNowMs);
  CHECK(locked.error().message == "root.key has a passphrase");
}

TEST_CASE("a leaf starts an hour ago, lasts 30 days, and is a file that the proxy can serve") {
  Authority ca;
  ca.open();
  const LocalLeaf leaf = ca.signer.issue({"*.app.localhost"}, kNowMs + 999).value();
  CHECK(leaf.certificate.not_before_ms == kNowMs - kHourMs);
  CHECK(leaf.certificate.not_after_ms == kNowMs - kHourMs + 30 * kDayMs);
  CHECK(ca.signer.inspect(leaf.pem) == leaf.certificate);
  const Certificate served = read_bundle({leaf.pem}).value().certificate;
  CHECK(served.names == Names{"*.app.localhost"});
  CHECK(served.renew_at_ms() == leaf.certificate.renew_at_ms());
}

}  // namespace
}  // namespace shoal::certificates::local_signer_test
