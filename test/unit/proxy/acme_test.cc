#include "proxy/acme.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::proxy::acme_test {
namespace {

using Words = std::vector<std::string>;

TEST_CASE("lego 4 gets its flags before the command, and lego 5 after it") {
  const LegoOrder order{.host = "h", .email = "e", .server = "s", .dir = "d", .webroot = "w"};
  Words words = {"lego",        "--accept-tos", "--email=e",        "--server=s", "--path=d", "--key-type=ec256",
                 "--domains=h", "--http",       "--http.webroot=w", "run"};
  CHECK(lego_argv(order, false) == words);
  words.pop_back();
  words.insert(words.begin() + 1, {"run", "--renew-force", "--no-random-sleep"});
  CHECK(lego_argv(order, true) == words);
}

TEST_CASE("Only a GET of a plain token is a challenge") {
  CHECK(challenge_token_in("GET /.well-known/acme-challenge/aZ0-_ HTTP/1.1") == "aZ0-_");
  CHECK(challenge_token_in("GET https://a.test/.well-known/acme-challenge/t HTTP/1.1") == "t");
  CHECK(challenge_token_in("GET /.well-known/acme-challenge/../key HTTP/1.1").empty());
  CHECK(challenge_token_in("PUT /.well-known/acme-challenge/t HTTP/1.1").empty());
  CHECK(challenge_token_in("GET /t HTTP/1.1").empty());
}

}  // namespace
}  // namespace shoal::proxy::acme_test
