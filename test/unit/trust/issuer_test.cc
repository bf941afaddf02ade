#include "trust/issuer.h"

#include <doctest/doctest.h>

#include "support/texts.h"
#include "unit/trust/fixtures.h"

namespace shoal::trust::issuer_test {
namespace {

using namespace fixtures;

Result<IssuedToken> issue(const admin::TokenRequest& request) {
  return issue_token(kRoot, request, {{"10.0.0.1"}, "sixteen byte key"}, 41, kToday);
}

}  // namespace

TEST_CASE("a new token holds what was requested, and its description agrees") {
  const IssuedToken issued = issue({false, {"a.com", "b.com/api"}, {"web"}, 60, "the shop"}).value();
  const Token token = parse_token(issued.description.token).value();
  const Grant& grant = token.credential.grant;
  CHECK(grant.encoded == issued.grant.encoded);
  CHECK(token.credential.secret == credential_of(grant).secret);
  CHECK(grant.kind == Grant::Kind::kTask);
  CHECK(grant.routes == "a.com b.com/api");
  CHECK(grant.backends == "web");
  CHECK(grant.name == "the shop");
  CHECK_FALSE(has_expired(grant, kToday + 60));
  CHECK(has_expired(grant, kToday + 61));
  CHECK(token.way.gossip_key == "sixteen byte key");
  CHECK(token.way.seeds == std::vector<std::string>{"10.0.0.1"});
  CHECK(issued.description.about.id == id_text(grant.id));
  CHECK(issued.description.about.state == "valid");
}

TEST_CASE("an operator's token needs no backend and no expiry, and requested seeds replace the proxy's") {
  const IssuedToken issued = issue({.is_operator = true, .seeds = {"a.internal", "b.internal:7946"}}).value();
  CHECK(issued.grant.kind == Grant::Kind::kOperator);
  CHECK(issued.grant.expires_seconds == 0);
  CHECK(issued.description.seeds == std::vector<std::string>{"a.internal", "b.internal:7946"});
  CHECK(parse_token(issued.description.token).value().way.seeds == issued.description.seeds);
}

TEST_CASE("a request for a token that could not work, or would allow more than it shows, is refused") {
  const std::vector<std::pair<admin::TokenRequest, std::string_view>> cases = {
      {{}, "needs a route or a backend"},
      {{.is_operator = true, .routes = {"a.com"}}, "has no routes"},
      {{.routes = {"**"}}, "a route is not valid"},
      {{.routes = {""}}, "a route is not valid"},
      {{.routes = {"a.com b.com"}}, "a route is not valid"},
      {{.routes = std::vector<std::string>(100, "a.com")}, "shorten"},
      {{.is_operator = true, .backends = {""}}, "a backend's name is not valid"},
      {{.backends = {"web api"}}, "a backend's name is not valid"},
      {{.backends = {"web"}, .lifetime_seconds = -1}, "at most 3650 days"},
      {{.backends = {"web"}, .lifetime_seconds = 3651 * kDay}, "at most 3650 days"},
      {{.backends = {"web"}, .name = "two\nlines"}, "one line"},
      {{.backends = {"web"}, .name = std::string(65, 'n')}, "at most 64 bytes"},
      {{.backends = {"web"}, .seeds = {"a b"}}, "a seed is not valid"},
      {{.backends = {"web"}, .seeds = std::vector<std::string>(200, "10.0.0.1")}, "name fewer"},
  };
  for (const auto& [request, fault] : cases) {
    const Result<IssuedToken> issued = issue(request);
    const std::string message = std::string(issued.ok() ? "a token" : issued.error().message);
    CHECK_MESSAGE(test::contains(message, fault), message);
  }
}

TEST_CASE("a token cannot name so many routes that their variants would fill half of a proxy's table") {
  CHECK(issue({.routes = std::vector<std::string>(100, "a")}).ok());
  CHECK(test::contains(issue({.routes = std::vector<std::string>(101, "a")}).error().message, "at most 100 routes"));
}

}  // namespace shoal::trust::issuer_test
