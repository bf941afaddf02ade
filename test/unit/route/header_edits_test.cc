// Tests the encoding of header options for HAProxy 3.4. test_route_options.py checks what HAProxy makes of it.
#include "route/header_edits.h"

#include <doctest/doctest.h>

#include "base/base64.h"

namespace shoal::route::header_edits_test {
namespace {

std::string encoded(const std::string& names, const std::string& headers) {
  return base64url_text(as_bytes(names + '\0')) + ":" + base64url_text(as_bytes(headers + '\0' + '\0'));
}

}  // namespace

TEST_CASE("a header is set by removing and adding it, and a plus only adds") {
  CHECK(header_edits({"A:x"}, true) == encoded("\1a", "\1a\1x"));
  CHECK(header_edits({"+A:x:y"}, true) == encoded("", "\1a\3x:y"));
  CHECK(header_edits({"A:"}, true) == encoded("\1a", ""));
}

TEST_CASE("a later change of a header undoes the earlier ones, as it does in the script") {
  CHECK(header_edits({"+A:x", "+B:y", "a:z", "+A:w"}, false) == encoded("\1a", "\1b\1y\1a\1z\1a\1w"));
  CHECK(header_edits({"A:x", "A:"}, false) == encoded("\1a", ""));
}

TEST_CASE("a length of 240 or more takes two bytes") {
  const auto check = [](std::size_t size, const std::string& length) {
    const std::string value(size, 'x');
    CHECK(header_edits({"+A:" + value}, false) == encoded("", "\1a" + length + value));
  };
  check(239, "\xef");
  check(240, std::string("\xf0") + '\0');
  check(1000, "\xf8\x2f");
}

TEST_CASE("the script keeps the changes that HAProxy's actions cannot make") {
  CHECK(header_edits({"A:x", "Host:inner"}, true).empty());
  CHECK(header_edits({"X_Site:main"}, true).empty());
  CHECK_FALSE(header_edits({"X_Site:main"}, false).empty());
  CHECK(header_edits({"A:" + std::string(3000, 'x')}, false).empty());
}

}  // namespace shoal::route::header_edits_test
