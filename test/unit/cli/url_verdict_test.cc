// Tests judge_url(), which explains how the proxy would handle a URL, in cases that are hard to set up with a real
// proxy. test_explain_urls.py checks the remaining cases against a real HAProxy.
#include "cli/explain/url_verdict.h"

#include <doctest/doctest.h>

#include "cli/explain/url_text.h"

namespace shoal::cli::url_verdict_test {
namespace {

struct Site {
  [[nodiscard]] UrlVerdict judge(std::string_view text) const {
    route::Url url;
    REQUIRE(route::parse_url(text, url).empty());
    return judge_url(url, lookup, {}, {});
  }

  admin::RouteLookup lookup{.route = admin::RouteRow{"a.com", "web", false, "tasks", admin::RouteState::kActive, 1},
                            .is_proxy = true,
                            .http_port = 80,
                            .https_port = 443,
                            .has_certificate = true};
};

}  // namespace

TEST_CASE_FIXTURE(Site, "an expired certificate also spoils HTTP, except for ACME's challenges") {
  lookup.certificate_fault = "expired";
  CHECK(judge("a.com/x?y").redirect == "https://a.com/x?y");
  CHECK(judge("a.com").result == UrlResult::kNoCertificate);
  lookup.is_routed_challenge = true;
  CHECK(judge("a.com").result == UrlResult::kServed);
  CHECK(judge("a.com").redirect.empty());
  CHECK(judge("a.com").notes.size() == 1);
  lookup.is_routed_challenge = false;
  lookup.is_challenge = true;
  CHECK(judge("a.com").result == UrlResult::kChallenge);
  CHECK(judge("a.com").redirect.empty());
}

TEST_CASE_FIXTURE(Site, "a protocol that is off is a fault, unless a load balancer may serve it") {
  lookup.http_port = 0;
  CHECK(judge("a.com").result == UrlResult::kServed);
  CHECK(judge("http://a.com").result == UrlResult::kNotListening);
  lookup.is_behind_balancer = true;
  CHECK(judge("http://a.com").result == UrlResult::kServed);
  lookup.is_haproxy_gone = true;
  CHECK(judge("http://a.com").result == UrlResult::kNotListening);
}

TEST_CASE_FIXTURE(Site, "a refusal from the network cannot steer the terminal") {
  lookup.claims.push_back({"a.com/x", "api", "10.0.0.1:1", "\x1b[2J"});
  CHECK(url_verdict_text(judge("a.com/x"), {}).find("is refused: ?[2J") != std::string::npos);
}

TEST_CASE_FIXTURE(Site, "a held task is not blamed, because it may only be stopping") {
  lookup.route = admin::RouteRow{"a.com", "web", false, "tasks", admin::RouteState::kHeld, 1};
  const std::string text = url_verdict_text(judge("a.com"), {});
  CHECK(text.find("stopping or failing") != std::string::npos);
  CHECK(text.find("mend") == std::string::npos);
}

}  // namespace shoal::cli::url_verdict_test
