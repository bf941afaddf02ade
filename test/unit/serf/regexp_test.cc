#include "serf/regexp.h"

#include <doctest/doctest.h>
#include <re2/re2.h>

#include <array>
#include <string>

#include "base/rng.h"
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
    expressions += Regexp::parse(expression) ? 1 : 0;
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

std::string utf8(char32_t c) {
  if (c < 0x80) return {static_cast<char>(c)};
  const int more = c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
  std::string out(1, static_cast<char>((0xf0 << (3 - more) & 0xff) | static_cast<int>(c >> (6 * more))));
  for (int i = more - 1; i >= 0; --i) out += static_cast<char>(0x80 | (c >> (6 * i) & 0x3f));
  return out;
}

TEST_CASE("categories, scripts and cases are those of RE2") {
  // Those of one version of Unicode: the first of these came with it, the second with the next.
  if (!RE2::FullMatch("\U0001df25", "\\pL") || RE2::FullMatch("\u31ef", "\\p{Common}")) return;
  std::string all;
  for (char32_t c = 1; c < 0x110000; ++c) {
    if (c < 0xd800 || c >= 0xe000) all += utf8(c);
  }
  for (const std::string name : {"Lu", "N", "C", "Greek", "Common"}) {
    const auto group = find_unicode_group(name);
    CHECK(group);
    std::string ours, ours_of_any_case;
    for (std::string_view rest = all; !rest.empty();) {
      const std::string_view before = rest;
      const char32_t c = take_character(rest);
      const std::string_view character = before.substr(0, before.size() - rest.size());
      bool is_one = is_in(*group, c);
      if (is_one) ours += character;
      for (char32_t other = other_case(c); other != c; other = other_case(other))
        is_one = is_one || is_in(*group, other);
      if (is_one) ours_of_any_case += character;
    }
    std::string theirs = all, theirs_of_any_case = all;
    RE2::GlobalReplace(&theirs, "[^\\p{" + name + "}]+", "");
    RE2::GlobalReplace(&theirs_of_any_case, "(?i)[^\\p{" + name + "}]+", "");
    CAPTURE(name);
    CHECK((ours == theirs));
    CHECK((ours_of_any_case == theirs_of_any_case));
  }
}

TEST_CASE("what is not UTF-8 in a text is a character that nobody wrote, as in Go") {
  CHECK(
      Regexp::parse("^a.b$")->is_in("a\xff"
                                    "b"));
  CHECK(Regexp::parse("\\x{fffd}")->is_in("\xc3"));
  CHECK_FALSE(
      Regexp::parse("^a.b$")->is_in("a\xff\xff"
                                    "b"));
  CHECK_FALSE(Regexp::parse("a\xff"));
}

}  // namespace
}  // namespace shoal::serf::regexp_test
