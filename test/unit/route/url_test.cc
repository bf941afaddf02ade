#include "route/url.h"

#include <doctest/doctest.h>

#include <array>

#include "base/rng.h"
#include "base/safe_text.h"

namespace shoal::route::url_test {

TEST_CASE("a URL is read as a client would send it") {
  const auto read = [](std::string_view text) {
    Url url;
    return parse_url(text, url).empty() ? url.text() : "refused";
  };
  CHECK(read("HTTPS://user:p@ss@App.Example.COM.:8443/Api?x=/y#z") == "https://app.example.com:8443/Api?x=/y");
  CHECK(read("a.com?to=http://b.com") == "a.com/?to=http://b.com");
  CHECK(read("wss://a.com:/\xc3\xa4 b") == "https://a.com/%C3%A4%20b");
  CHECK(read("[::1]:80/x") == "[::1]:80/x");
  CHECK(read("2001:DB8::1") == "[2001:db8::1]/");
  CHECK(read("*.a.com") == "*.a.com/");
  for (const char* wrong :
       {"", "/x", "http://", "ftp://a", "://a", "a:0", "a:65536", "a:8x", "a b", ".a", "\xc3\xa4.de"}) {
    CHECK(read(wrong) == "refused");
  }
}

TEST_CASE("whatever is taken for a URL is safe to print, and is read back the same") {
  constexpr std::array kParts = {"http://", "A", "b", ".", ":", "::",   "80",  "[",
                                 "]",       "/", "?", "#", "@", "\x1b", "\xff"};
  Rng rng(1);
  int taken = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string text;
    for (std::uint64_t count = rng.below(8); count > 0; --count) text += kParts[rng.below(kParts.size())];
    Url url;
    if (!parse_url(text, url).empty()) continue;
    ++taken;
    Url again;
    CAPTURE(text);
    REQUIRE(parse_url(url.text(), again).empty());
    REQUIRE(again == url);
    REQUIRE(plain_text(url.text()) == url.text());
  }
  CHECK(taken > 1000);
}

}  // namespace shoal::route::url_test
