#include "base/saved_text.h"

#include <doctest/doctest.h>

#include <string>

#include "support/texts.h"

namespace shoal::saved_text_test {
namespace {

using namespace std::string_view_literals;

TEST_CASE("a text loses only its byte order mark, even if it is damaged") {
  for (const std::string_view text : {""sv, "a"sv, "secret\r"sv, "a\r\nb\r\n"sv, "# gr\xf6n\n"sv, "a\xef\xbb\xbf"sv,
                                      "\0\0\0\0a\n"sv, "a\0\0\0\0"sv, "\x80\rx"sv}) {
    CHECK(text_from_file(text).value() == text);
    CHECK(text_from_file(std::string(kByteOrderMark).append(text)).value() == text);
  }
}

TEST_CASE("a file in another form gets an error that names the form") {
  for (const test::RefusedForm& form : test::refused_forms("a = 1\nb = 2\n")) {
    CHECK(test::contains(test::message_of(text_from_file(form.bytes)), form.cause));
  }
}

TEST_CASE("a pasted character is named, and a letter of any alphabet is none") {
  CHECK(pasted_character_in("a = \u201cb\u201d") == "a curly quote (U+201C); use a straight one");
  CHECK(pasted_character_in("a\u00a0= 1") == "a no-break space (U+00A0); delete it");
  CHECK(pasted_character_in("\u00e0\u200b") == "an invisible character (U+200B); delete it");
  CHECK(pasted_character_in("'\u00e0' \u0416 \u2013 \xa0").empty());
}

}  // namespace
}  // namespace shoal::saved_text_test
