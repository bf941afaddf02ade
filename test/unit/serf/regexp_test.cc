#include <doctest/doctest.h>

#include <array>
#include <string>

#include "base/rng.h"
#include "serf/tag_match.h"
#include "support/beside_re2.h"

namespace shoal::serf::regexp_test {
namespace {

constexpr std::array<std::string_view, 96> kPieces = {"a",
                                                      "b",
                                                      "k",
                                                      "K",
                                                      "S",
                                                      "z",
                                                      "0",
                                                      "9",
                                                      "-",
                                                      "_",
                                                      " ",
                                                      "\n",
                                                      "é",
                                                      "É",
                                                      "ß",
                                                      "ſ",
                                                      "\u212a",
                                                      "Ω",
                                                      "ж",
                                                      "東",
                                                      "😀",
                                                      "ǆ",
                                                      ".",
                                                      "^",
                                                      "$",
                                                      "|",
                                                      "(",
                                                      ")",
                                                      "(?:",
                                                      "(?i)",
                                                      "(?i:",
                                                      "(?s)",
                                                      "(?m)",
                                                      "(?-m)",
                                                      "(?U)",
                                                      "(?-i:",
                                                      "(?P<n>",
                                                      "(?",
                                                      "(?)",
                                                      "*",
                                                      "+",
                                                      "?",
                                                      "*?",
                                                      "{",
                                                      "}",
                                                      "{2}",
                                                      "{0}",
                                                      "{1,3}",
                                                      "{0,2}",
                                                      "{2,}",
                                                      "{,3}",
                                                      "{3,1}",
                                                      "{40}",
                                                      "{1001}",
                                                      ",",
                                                      "[",
                                                      "]",
                                                      "[^",
                                                      "[]",
                                                      "[a-f]",
                                                      "[^a-z]",
                                                      "[-a]",
                                                      "[a-",
                                                      "[[:alpha:]]",
                                                      "[[:^space:]_]",
                                                      "[:",
                                                      "[[:word:]-]",
                                                      "[[:punct:]k]",
                                                      "\\d",
                                                      "\\D",
                                                      "\\s",
                                                      "\\S",
                                                      "\\w",
                                                      "\\W",
                                                      "\\b",
                                                      "\\B",
                                                      "\\A",
                                                      "\\z",
                                                      "\\Q",
                                                      "\\E",
                                                      "\\pL",
                                                      "\\PL",
                                                      "\\p{Greek}",
                                                      "\\p{^Lu}",
                                                      "\\pN",
                                                      "\\p{Any}",
                                                      "\\n",
                                                      "\\x41",
                                                      "\\x{e9}",
                                                      "\\x",
                                                      "\\101",
                                                      "\\7",
                                                      "\\.",
                                                      "\\",
                                                      "[\\W\\d]",
                                                      "[^\\S\\pL]"};
constexpr std::array<std::string_view, 28> kTexts = {"a", "b",  "aa", "ab", "k", "K",  "\u212a", "s", "ſ", "z",
                                                     "0", "12", "-",  "_",  " ", "\n", "é",      "É", "ß", "ω",
                                                     "Ω", "ж",  "東", "😀",  "ǅ", "A",  "{",      "\t"};

template <std::size_t N>
std::string some_of(const std::array<std::string_view, N>& pieces, std::uint64_t count, Rng& rng) {
  std::string out;
  for (std::uint64_t i = 0; i < count; ++i) out += pieces[rng.below(N)];
  return out;
}

TEST_CASE("what is an expression, and what it finds, is what RE2 says") {
  Rng rng(20221);
  std::size_t expressions = 0;
  for (int i = 0; i < 20'000; ++i) {
    const std::string expression = some_of(kPieces, 1 + rng.below(std::uint64_t{9}), rng);
    const std::string text = some_of(kTexts, rng.below(std::uint64_t{6}), rng);
    CAPTURE(expression);
    CAPTURE(text);
    CHECK(agrees_with_re2(expression, text));
    expressions += TagExpression(expression).ok() ? 1 : 0;
  }
  CHECK(expressions > 2'000);
}

constexpr std::string_view kRare[] = {"(?P<é>a)",
                                      "(?P<a>a)(?P<a>a)",
                                      "(?P<a b>c)",
                                      "(?P<>a)",
                                      "(?-i)",
                                      "(?--i)",
                                      "(?i-)",
                                      "(?-)",
                                      "\\_",
                                      "\\8",
                                      "\\12",
                                      "\\08",
                                      "[[:foo:]]",
                                      "[[:alpha:]",
                                      "a{01}",
                                      "a{2}{3}",
                                      "a*(?i)*",
                                      "a*\\Q\\E*",
                                      "a{100000000000}",
                                      "\\p{LC}",
                                      "\\p{Cn}",
                                      "\\p{Cs}",
                                      "\\PCs",
                                      "\\p",
                                      "\\p{",
                                      "\\p{}",
                                      "\\pé",
                                      "\\p{L",
                                      "\\Qa\\",
                                      "\\Q+\\E+",
                                      "\\x{d800}",
                                      "\\x{10ffff}",
                                      "\\x{110000}",
                                      "\\x{}",
                                      "\\x{4",
                                      "\\x4",
                                      "[a-\\d]",
                                      "[\\d-z]",
                                      "[--a]",
                                      "[a-]",
                                      "[]a]",
                                      "[]",
                                      "[^]a]",
                                      "[^\\x00-\\x{10FFFF}]",
                                      "[^\\x00-\\x{10FFFF}]*a",
                                      "(?P=n)",
                                      "(?#a)",
                                      "(?=a)",
                                      "a++",
                                      "^*",
                                      "\\b+",
                                      "|*",
                                      "(*",
                                      "(|a)*b",
                                      "((a{10}){10}){10}",
                                      "((a{10}){10}){11}",
                                      "(a{1000}){1}",
                                      "((?:){9}){999}",
                                      "(?:^){1000}a",
                                      "\\Z",
                                      "\\G",
                                      "\\cA",
                                      "\\e",
                                      "\\u0041",
                                      "\\é",
                                      "\\ ",
                                      "\\/",
                                      "(?i)\\W",
                                      "(?i)[^\\W]",
                                      "(?i)[^k]",
                                      "(?i)\\p{Lu}",
                                      "(?i)\\P{Lu}",
                                      "(?i)[[:^upper:]]",
                                      "(?im)^k$",
                                      "(a)(?i)b",
                                      "((?i)a)b",
                                      "(?i:a)b",
                                      "[\\b]",
                                      "[\\Q]",
                                      "[a\\]b]",
                                      "x**",
                                      "x{2}*",
                                      "x{2}?",
                                      "x{2}??",
                                      "x???",
                                      "}",
                                      "{",
                                      "{1}",
                                      "a|{1}",
                                      "a{1",
                                      "a{1,",
                                      "a{1,2",
                                      "a{,}",
                                      "a{ 1}"};

TEST_CASE("rare things are read as RE2 reads them") {
  for (const std::string_view expression : kRare) {
    for (const std::string_view text :
         {"", "a", "b", "ab", "AB", "aB", "k", "\u212a", "a\nk\nb", "é", "_", "{1}", "aaaaaaaaaab", "+++"}) {
      CAPTURE(expression);
      CAPTURE(text);
      CHECK(agrees_with_re2(expression, text));
    }
  }
}

TEST_CASE("categories, scripts and cases are those of RE2") {
  const struct {
    const char *expression, *inside, *outside;
  } rows[] = {{"\\p{Lu}", "É", "é"},    {"(?i)\\p{Lu}", "é", "東"},
              {"\\pN", "٣", "x"},       {"\\pC", "\t", " "},
              {"\\p{Greek}", "Ω", "ж"}, {"\\p{Common}", "😀", "a"},
              {"(?i)k", "\u212a", "x"}, {"^\\pL+-\\pL+$", "東京-é", "東京-1"}};
  for (const auto& row : rows) {
    CAPTURE(row.expression);
    CHECK(tag_matches(row.expression, row.inside));
    CHECK_FALSE(tag_matches(row.expression, row.outside));
  }
}

TEST_CASE("a Unicode class that is repeated beyond the memory limit matches ASCII values only") {
  CHECK(tag_matches("^[\\pL\\pN-]{1,63}$", "web-17"));
  CHECK(tag_matches("^\\pL{255}$", std::string(255, 'a')));
  CHECK_FALSE(tag_matches("^[\\pL\\pN-]{1,63}$", "web_17"));
  // The first UTF-8 byte of "€" must not be mistaken for a Latin-1 letter.
  CHECK_FALSE(tag_matches("^\\pL{1,63}", "€"));
}

TEST_CASE("what is not UTF-8 in a text is a character that nobody wrote, as in Go") {
  CHECK(
      TagExpression("^a.b$").matches("a\xff"
                                     "b"));
  CHECK(TagExpression("\\x{fffd}").matches("\xc3"));
  CHECK_FALSE(
      TagExpression("^a.b$").matches("a\xff\xff"
                                     "b"));
  CHECK_FALSE(TagExpression("a\xff").ok());
}

}  // namespace
}  // namespace shoal::serf::regexp_test
