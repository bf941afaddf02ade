#include "haproxy/server_options.h"

#include <doctest/doctest.h>

#include <string>

namespace shoal::haproxy::server_options_test {

TEST_CASE("Words keep their order, with one space between them, and `check` is noticed") {
  const auto options = ServerOptions::parse("  check   inter 2s  ");
  REQUIRE(options.ok());
  CHECK(options.value().text() == "check inter 2s");
  CHECK(options.value().has_check());
  CHECK(!ServerOptions::parse("maxconn 5 check-ssl").value().has_check());
  CHECK(ServerOptions::parse("").value().text().empty());
}

TEST_CASE("The limit of connections is what HAProxy makes of `maxconn` and `minconn`") {
  const auto limit = [](const char* text) { return ServerOptions::parse(text).value().connections_max(); };
  CHECK(limit("check inter 2s") == 0);
  CHECK(limit("check maxconn 5 inter 2s") == 5);
  CHECK(limit("minconn 7 maxconn 5") == 7);
  CHECK(limit("minconn 7") == 0);
}

TEST_CASE("The check connects as requests do, unless it has a port of its own") {
  const auto added = [](const char* text) { return std::string(ServerOptions::parse(text).value().text()); };
  CHECK(added("ssl verify none check") == "ssl verify none check check-ssl");
  CHECK(added("check send-proxy-v2-ssl ssl") == "check send-proxy-v2-ssl ssl check-ssl check-send-proxy");
  CHECK(added("check ssl send-proxy port 81") == "check ssl send-proxy port 81");
  CHECK(added("check ssl no-check-ssl") == "check ssl");
  CHECK(added("check check-ssl ssl") == "check check-ssl ssl");
  CHECK(added("ssl send-proxy") == "ssl send-proxy");
  CHECK(added("ssl check no-ssl resolvers dns") == "check");
  CHECK(ServerOptions::parse("ssl check no-ssl").value().line_text() == "check no-ssl");
}

TEST_CASE("`default-server` overrides the built-in options, and is overridden by the operator's") {
  const ServerWords defaults("inter 9s ssl verify none maxconn 7 weight 3 non-stick init-addr none made-up");
  const auto merged = [&](const char* own, bool are_built_in) {
    return ServerOptions::parse(own, are_built_in).value().inheriting(defaults);
  };
  CHECK(merged("check inter 2s", true).text() == "check inter 9s ssl verify none maxconn 7 check-ssl");
  CHECK(merged("check inter 2s", true).connections_max() == 7);
  CHECK(merged("check inter 2s no-ssl", false).text() == "verify none maxconn 7 check inter 2s");
}

TEST_CASE("A built-in option gives way where it would change what an inherited one means") {
  const auto inherit = [](const char* defaults, bool are_built_in = true) {
    const char* const own = "inter 2s fastinter 200 observe layer4 error-limit 5 on-error mark-down";
    return ServerOptions::parse(own, are_built_in).value().inheriting(ServerWords(defaults)).line_text();
  };
  CHECK(inherit("observe layer7") == "inter 2s fastinter 200 observe layer7");
  CHECK(inherit("error-limit 50 observe layer7") == "inter 2s fastinter 200 error-limit 50 observe layer7");
  CHECK(inherit("fall 9") == "inter 2s observe layer4 error-limit 5 on-error mark-down fall 9");
  CHECK(inherit("inter 9s fastinter 1s") == "observe layer4 error-limit 5 on-error mark-down inter 9s fastinter 1s");
  CHECK(inherit("observe layer7", false) == "inter 2s fastinter 200 observe layer4 error-limit 5 on-error mark-down");
}

TEST_CASE("A word of `default-server` that is unsafe on the socket or does not fit is left out") {
  const auto inherit = [](const std::vector<std::string>& words) {
    ServerWords defaults;
    defaults.append(words);
    return std::string(ServerOptions::parse("maxconn 5").value().inheriting(defaults).text());
  };
  CHECK(inherit({"sni", "a;disable", "tfo"}) == "tfo maxconn 5");
  CHECK(inherit({"sni", "a backup", "tfo"}) == "tfo maxconn 5");
  CHECK(inherit({"ciphers", std::string(1020, 'x'), "tfo"}) == "tfo maxconn 5");
  CHECK(inherit({"tfo", "inter"}) == "tfo maxconn 5");
  CHECK(inherit({"source", "::", "usesrc", "client"}) == "source :: usesrc client maxconn 5");
}

TEST_CASE("No separator, quote, escape or control byte of the socket gets through") {
  for (int byte = 0; byte < 256; ++byte) {
    const char c = static_cast<char>(byte);
    const std::string text = std::string("sni a") + c + "b";
    const bool letter_or_digit = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    const bool harmless = letter_or_digit || std::string(" _.:-/@,=+()[]!*%").find(c) != std::string::npos;
    INFO("byte " << byte);
    CHECK(ServerOptions::parse(text).ok() == (harmless && byte != 0));
  }
}

TEST_CASE("More words or bytes than HAProxy reads of one line are refused: 2.6 cuts them silently") {
  std::string many;
  for (int i = 0; i < 49; ++i) many += "check ";
  CHECK(!ServerOptions::parse(many).ok());
  CHECK(ServerOptions::parse(many.substr(6)).ok());
  CHECK(!ServerOptions::parse("sni " + std::string(1100, 'x')).ok());
}

TEST_CASE("A worker with TLS gets only the words that the operator's options lack") {
  const auto added = [](const char* text) { return std::string(ServerOptions::parse(text).value().tls_text()); };
  CHECK(added("") == " ssl verify none");
  CHECK(added("check no-ssl") == " ssl verify none check-ssl");
  CHECK(added("check port 81") == " ssl verify none");
  CHECK(added("check no-check-ssl") == " ssl verify none");
  CHECK(added("check ca-file /ca.pem") == " ssl check-ssl");
  CHECK(added("check ssl verify required ca-file /ca.pem").empty());
}

}  // namespace shoal::haproxy::server_options_test
