#include "certificates/certificate_intake.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

namespace shoal::certificates::certificate_intake_test {
namespace {

using Pairs = std::map<std::string, std::string>;

TEST_CASE("A certificate finds its key by name, and a key is not taken for a certificate") {
  CHECK(pair_with_keys({"a.crt", "a.key", "b.cer", "b.cer.key"}) == Pairs{{"a.crt", "a.key"}, {"b.cer", "b.cer.key"}});
  CHECK(pair_with_keys({"a.pem", "a-key.pem"}) == Pairs{{"a.pem", "a-key.pem"}});
  CHECK(pair_with_keys({"both.pem", ".hidden.pem", "README"}) == Pairs{{"both.pem", ""}});
}

TEST_CASE("Of certbot's files only the live full chain is taken") {
  CHECK(pair_with_keys({"cert.pem", "chain.pem", "fullchain.pem", "privkey.pem"}) ==
        Pairs{{"fullchain.pem", "privkey.pem"}});
  CHECK(may_hold_certificates("live"));
  CHECK(!may_hold_certificates("archive"));
  CHECK(!may_hold_certificates("..data"));
}

TEST_CASE("Of dehydrated's files only the current version is taken") {
  CHECK(pair_with_keys({"cert.pem", "cert-1767000000.pem", "fullchain.pem", "fullchain-1767000000.pem", "privkey.pem",
                        "privkey-1767000000.pem", "cert-2.pem"}) ==
        Pairs{{"fullchain.pem", "privkey.pem"}, {"cert-2.pem", ""}});
}

TEST_CASE("Each refused certificate gets the reason from its own line") {
  const std::string said =
      "[ALERT] : /a.pem : key too small\n[ALERT] : inconsistencies between private key and /b.pem\n";
  CHECK(certificate_refusal(said, "/a.pem") == "is refused by HAProxy: key too small");
  CHECK(certificate_refusal(said, "/b.pem").starts_with("has a key that does not belong"));
}

}  // namespace
}  // namespace shoal::certificates::certificate_intake_test
