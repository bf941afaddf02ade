// Tests which variables in the environment file of all units are reported as secrets.
#include "doctor/shared_secrets.h"

#include <doctest/doctest.h>

#include <string>

#include "base/rng.h"
#include "support/texts.h"

namespace shoal::doctor::shared_secrets_test {
namespace {

using test::contains;

std::string seen_in(std::string_view text) {
  std::string out;
  for (const admin::Finding& finding : shared_secret_findings(text)) out += finding.seen + "\n";
  return out;
}

}  // namespace

TEST_CASE("A secret of the proxy or a credential is reported, however the file was saved") {
  for (const char* text : {"SHOAL_TRUST_SECRET=v4lue", "\xef\xbb\xbfSHOAL_TRUST_SECRET=v4lue\r\n",
                           "A=1\n  SHOAL_TRUST_SECRET = \"v4lue\"\n"}) {
    CHECK_MESSAGE(seen_in(text) == "it gives SHOAL_TRUST_SECRET to every task's unit\n", text);
  }
  CHECK(contains(seen_in("DO_AUTH_TOKEN=x\nAWS_SECRET_ACCESS_KEY='y'\n"), "AWS_SECRET_ACCESS_KEY, DO_AUTH_TOKEN"));
}

TEST_CASE("What all units need, comments and empty values are not reported") {
  CHECK(seen_in("SHOAL_GOSSIP_KEY=k\nSHOAL_GOSSIP_PUBLIC_NEEDS_KEY=true\n#SHOAL_TRUST_SECRET=x\n; DO_AUTH_TOKEN=x\n"
                "SHOAL_PROXY_AUTH=\"\"\nCF_API_KEY_FILE=/k\nKEYBOARD=us\nA_TOKEN=x\nA_TOKEN=\n")
            .empty());
}

TEST_CASE("No finding shows a part of a value") {
  CHECK(seen_in("A_KEY=\"first\nv4lue_KEY=x\nlast\"\n") == "it gives A_KEY to every task's unit\n");
  constexpr std::string_view kLetters = "=\"' \n\r#_\\KEY";
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (std::uint64_t size = rng.below(30); size > 0; --size) text += kLetters[rng.below(kLetters.size())];
    REQUIRE_FALSE(contains(seen_in(text + "\nB_KEY=v4lue\n"), "v4lue"));
  }
}

}  // namespace shoal::doctor::shared_secrets_test
