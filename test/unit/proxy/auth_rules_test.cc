// Tests which rules the names of proxy.auth get. The interop tests check what a real HAProxy does with them.
#include "proxy/auth_rules.h"

#include <doctest/doctest.h>

#include "support/texts.h"

namespace shoal::proxy::auth_rules_test {
namespace {

using test::contains;

std::string config_with(const config::AuthSchemes& schemes) {
  return config_template({.files = Files("/state"), .http = Endpoint{{}, 80}, .inputs = {schemes}}, {}, {"web"});
}

config::AuthScheme list_of(int users) {
  config::AuthScheme scheme;
  for (int i = 0; i < users; ++i) scheme.users.push_back({"u" + std::to_string(i), "$2y$10$" + std::string(53, 'a')});
  return scheme;
}

config::AuthScheme server_at(const std::string& host, std::uint16_t port) {
  config::AuthScheme scheme;
  config::AuthServer& server = scheme.server.emplace();
  server.host = host;
  server.port = port;
  server.uses_tls = port == 443;
  server.target = "/check";
  return scheme;
}

}  // namespace

TEST_CASE("a list that would slow down HAProxy's start stays out of haproxy.cfg, but still changes the file") {
  const std::string text = config_with({{"few", list_of(2)}, {"many", list_of(100)}});
  CHECK(contains(text, "userlist shoal_users_few"));
  CHECK(contains(text, "http_auth(shoal_users_few)"));
  CHECK_FALSE(contains(text, "shoal_users_many"));
  CHECK(contains(text, "http-request auth realm many"));
  CHECK(text != config_with({{"few", list_of(2)}, {"many", list_of(101)}}));
}

TEST_CASE("a request that no rule has let pass is refused after all the checks") {
  const std::string text = config_with({{"sso", server_at("10.0.0.1", 4180)}, {"staff", list_of(1)}});
  const std::size_t refusal = text.find("deny_status 503 if { var(txn.shoal_auth) -m len 2: }");
  REQUIRE(refusal != std::string::npos);
  CHECK(text.find("lua.shoal_forward_auth") < refusal);
  CHECK(text.find("lua.shoal_check_password") < refusal);
}

TEST_CASE("a client's own identity headers are removed in every spelling, but its credentials are not") {
  config::AuthScheme sso = server_at("10.0.0.1", 4180);
  sso.server->headers = {"X-User", "Authorization", "Remote_Groups"};
  const std::string text = config_with({{"sso", sso}});
  CHECK(text.find("del-header ^(x[^a-z0-9]user|remote[^a-z0-9]groups)$") < text.find("lua.shoal_forward_auth"));
}

TEST_CASE("an authentication server's certificate is verified, and its name is sent") {
  config::AuthScheme sso = server_at("id.example.com", 443);
  sso.server->needs_dns = true;
  const std::string text = config_with({{"sso", sso}});
  CHECK(contains(text, "ssl verify required ca-file @system-ca sni str(id.example.com)"));
  CHECK(contains(text, "\nresolvers shoal_dns"));
  CHECK(authority_of(*sso.server) == "id.example.com");
  CHECK(authority_of(*server_at("10.0.0.1", 4180).server) == "10.0.0.1:4180");
}

TEST_CASE("an authentication server that is a task is asked through its own backend") {
  config::AuthScheme sso = server_at("", 0);
  sso.server->backend = "web";
  const std::string text = config_with({{"sso", sso}});
  CHECK(contains(text, "use_backend web if { var(txn.shoal_scheme) -m str sso }"));
  CHECK_FALSE(contains(text, "backend shoal_auth_sso"));
}

}  // namespace shoal::proxy::auth_rules_test
