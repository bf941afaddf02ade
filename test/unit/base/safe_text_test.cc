#include "base/safe_text.h"

#include <doctest/doctest.h>

#include "base/json.h"
#include "base/rng.h"

namespace safe_text_test {

using namespace shoal;

/// Decodes the JSON escapes in `escaped` and returns the result as UTF-8.
std::string decoded(const std::string& escaped) {
  const std::string json = "\"" + escaped + "\"";
  std::string out;
  JsonReader reader(json);
  REQUIRE(reader.text(out));
  return out;
}

TEST_CASE("controls, bidirectional controls and line separators are unsafe, and their neighbours are not") {
  for (const std::uint32_t code : {0x0U, 0x1bU, 0x1fU, 0x7fU, 0x80U, 0x85U, 0x9bU, 0x9fU, 0x61cU, 0x200eU, 0x200fU,
                                   0x2028U, 0x2029U, 0x202aU, 0x202eU, 0x2066U, 0x2069U}) {
    const std::string escape(unicode_escape(code).view());
    const std::string text = "a" + decoded(escape) + "b";
    CHECK(plain_text(text) == "a?b");
    CHECK(escape_unsafe(text, "") == "a" + escape + "b");
    std::string json;
    append_json_text(json, text);
    CHECK(json == "\"a" + escape + "b\"");
  }
  for (const std::uint32_t code : {0x20U, 0x7eU, 0xa0U, 0x5d0U, 0x61bU, 0x200cU, 0x200dU, 0x2027U, 0x202fU, 0x65e5U}) {
    const std::string text = decoded(std::string(unicode_escape(code).view()));
    CHECK(plain_text(text) == text);
  }
}

TEST_CASE("a character has its code point, and a byte that is not UTF-8 stands alone") {
  std::string_view text = "\xf0\x9f\x90\x9f\xe2\x80";
  CHECK(take_character(text).code == 0x1f41f);
  const Character cut = take_character(text);
  CHECK((cut.code == 0xe2 && !cut.is_utf8 && !cut.is_safe));
  CHECK(text == "\x80");
  CHECK(escape_unsafe("a\n\x1b\x9b", "\n") == "a\n\\u001b\\u009b");
}

TEST_CASE("whatever the bytes, what is left of them is safe") {
  constexpr std::string_view kBytes = "a\x1b\xc2\x9b\xe2\x80\xae\x81\xa6\xf0\xff";
  Rng rng(1);
  for (int round = 0; round < 5000; ++round) {
    std::string text;
    while (text.size() < 8) text += kBytes[rng.below(kBytes.size())];
    for (const std::string& shown : {plain_text(text), escape_unsafe(text, "")}) CHECK(plain_text(shown) == shown);
  }
}

}  // namespace safe_text_test
