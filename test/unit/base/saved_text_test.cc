#include "base/saved_text.h"

#include <doctest/doctest.h>

#include <string>

namespace saved_text_test {

using namespace shoal;

namespace {

/// Encodes ASCII `text` as UTF-16, in little-endian order if `little` is true.
std::string wide(std::string_view text, bool little) {
  std::string out;
  for (const char c : text) {
    if (!little) out += '\0';
    out += c;
    if (little) out += '\0';
  }
  return out;
}

}  // namespace

TEST_CASE("plain text stays as it is, bytes that are no UTF-8 too") {
  for (const std::string& text : {std::string(), std::string("a\r\nb\n"), std::string("a\0b", 3),
                                  std::string("gr\xf6n\n"), std::string("\xc3\xbc"), std::string("a\rb\nc")}) {
    CHECK(text_from_file(text) == text);
  }
}

TEST_CASE("a byte-order mark goes, at the start and where files were put together") {
  CHECK(text_from_file("\xef\xbb\xbf"
                       "a = 1\n\xef\xbb\xbf"
                       "b = 2\n") == "a = 1\nb = 2\n");
  CHECK(text_from_file("\xef\xbb\xbf\xef\xbb\xbf") == "");
  // Concatenating files leaves a byte-order mark only at the start of a line, so a mark elsewhere is kept.
  CHECK(text_from_file("a\xef\xbb\xbf") == "a\xef\xbb\xbf");
}

TEST_CASE("UTF-16 is known by its mark, or by its zeros") {
  CHECK(text_from_file("\xff\xfe" + wide("a = 1\r\n", true)) == "a = 1\r\n");
  CHECK(text_from_file("\xfe\xff" + wide("a = 1\n", false)) == "a = 1\n");
  CHECK(text_from_file(wide("[]", true)) == "[]");
  CHECK(text_from_file(wide("[]", false)) == "[]");
  CHECK(text_from_file(std::string("\xff\xfe\xfc\0\xac\x20\x3d\xd8\x1f\xdc", 10)) ==
        "\xc3\xbc\xe2\x82\xac\xf0\x9f\x90\x9f");
  CHECK(text_from_file(std::string("\xff\xfe\x3d\xd8"
                                   "a\0",
                                   6)) ==
        "\xef\xbf\xbd"
        "a");  // An unpaired surrogate becomes U+FFFD.
  CHECK(text_from_file(std::string("\xff\xfe"
                                   "a\0\n",
                                   5)) == "a\n");  // The last code unit lacks its second byte.
}

TEST_CASE("carriage returns alone are line ends") { CHECK(text_from_file("a = 1\rb = 2\r") == "a = 1\nb = 2\n"); }

}  // namespace saved_text_test
