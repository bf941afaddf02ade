#include "haproxy/server_keywords.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "base/rng.h"

namespace shoal::haproxy::server_keywords_test {

TEST_CASE("Each keyword is listed once, and is found") {
  const auto names = server_keyword_names();
  CHECK(std::set(names.begin(), names.end()).size() == names.size());
  for (const std::string_view name : names) CHECK(find_server_keyword(name).has_value());
  CHECK(!find_server_keyword("").has_value());
  CHECK(!find_server_keyword("chec").has_value());
  CHECK(find_server_keyword("set-proxy-v2-tlv-fmt(0x20)").value_or(ServerKeyword{}).has_value);
  CHECK(find_server_keyword("hash-key").value_or(ServerKeyword{}).since == Version{3, 0});
}

TEST_CASE("A later keyword replaces the same and its opposite") {
  const auto in_force = [](const char* text) { return ServerWords(text).text(); };
  CHECK(in_force(" inter 1s  check inter 2s ") == "check inter 2s");
  CHECK(in_force("ssl non-stick disabled no-ssl stick enabled") == "no-ssl stick enabled");
  CHECK(in_force("send-proxy-v2-ssl-cn no-send-proxy-v2") == "no-send-proxy-v2");
  CHECK(in_force("proxy-v2-options ssl proxy-v2-options crc32c") == "proxy-v2-options ssl,crc32c");
  CHECK(in_force("set-proxy-v2-tlv-fmt(1) a set-proxy-v2-tlv-fmt(2) b") ==
        "set-proxy-v2-tlv-fmt(1) a set-proxy-v2-tlv-fmt(2) b");
  CHECK(in_force("source ::1 usesrc client interface lo check source ::2") == "check source ::2");
}

TEST_CASE("What HAProxy ignores on a `default-server` line is left out") {
  ServerWords words;
  words.append_defaults(std::vector<std::string>{"ssl", "check-proto", "h2", "no-tlsv13", "no-tls-tickets"});
  CHECK(words.text() == "ssl no-tls-tickets");
}

TEST_CASE("A value is not taken for a keyword") {
  const ServerWords words("verifyhost check no-ssl");
  CHECK(!words.has("check"));
  CHECK(!words.has("ssl"));
  CHECK(words.find_setting("ssl") == &words.all().back());
}

TEST_CASE("Any run of keywords reads the same when it is written out and read again") {
  const auto names = server_keyword_names();
  Rng rng(27);
  for (int round = 0; round < 300; ++round) {
    std::string text;
    for (int i = 0; i < 30; ++i) {
      const std::string_view name = names[rng.below(names.size())];
      const bool has_value = find_server_keyword(name).value_or(ServerKeyword{}).has_value;
      text.append(name).append(" ");
      if (has_value) text.append(names[rng.below(names.size())]).append(" ");
    }
    CAPTURE(text);
    const ServerWords words(text);
    CHECK(ServerWords(words.text()).all() == words.all());
  }
}

}  // namespace shoal::haproxy::server_keywords_test
