#include "certificates/acme/challenge_request.h"

#include <doctest/doctest.h>

namespace shoal::certificates::acme_test {
namespace {

TEST_CASE("Only a GET of a plain token is a challenge") {
  CHECK(challenge_token_in("GET /.well-known/acme-challenge/aZ0-_ HTTP/1.1") == "aZ0-_");
  CHECK(challenge_token_in("GET https://a.test/.well-known/acme-challenge/t HTTP/1.1") == "t");
  CHECK(challenge_token_in("GET /.well-known/acme-challenge/../key HTTP/1.1").empty());
  CHECK(challenge_token_in("PUT /.well-known/acme-challenge/t HTTP/1.1").empty());
  CHECK(challenge_token_in("GET /t HTTP/1.1").empty());
}

}  // namespace
}  // namespace shoal::certificates::acme_test
