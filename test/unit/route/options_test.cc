#include "route/options.h"

#include <doctest/doctest.h>

#include <iterator>
#include <map>
#include <string>

#include "made_up.h"
#include "route/peer_sync.h"
#include "support/texts.h"

namespace shoal::route::options_test {
namespace {

std::string parse_anything(std::string_view text, std::string& value) {
  value = text;
  return {};
}

std::string parse_digits(std::string_view text, std::string& value) {
  value = text;
  return text.find_first_not_of("0123456789") == std::string_view::npos ? "" : "is not a number";
}

// These option names are easy to confuse on purpose: "a" is a prefix of two others, and "strip" is also how the
// strip_prefix option is serialized.
constexpr OptionSpec kTexts[] = {
    {"a", &parse_anything}, {"a1", &parse_anything}, {"a_", &parse_anything}, {"strip", &parse_anything}};
constexpr OptionSpec kNumbers[] = {{"limit", &parse_digits}, {"timeout", &parse_digits}};

std::string any_value(Rng& rng) {
  std::string value(rng.below(rng.one_in(4) ? 70 : 4), ' ');
  for (char& c : value) c = static_cast<char>(rng.one_in(8) ? 0x80 + rng.below(0x80) : ' ' + rng.below(95));
  return value;
}

void check_text(const Options& options) {
  CAPTURE(options.text());
  REQUIRE(options.pairs().size() <= Options::kPairsSizeMax);
  REQUIRE(options.text().find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~:/%= ") ==
          std::string::npos);
  REQUIRE(Options::from_text(options.text()) == options);
  REQUIRE(Options(options.strips_prefix(), options.pairs()) == options);
}

}  // namespace

TEST_CASE("Each row of the option table has a name of its own that can be sent, a parser and lines") {
  for (const OptionSpec& option : option_table()) {
    const std::string name(option.name);
    CAPTURE(name);
    CHECK(find_option(name) == &option);
    CHECK(Options(true, name + "=true").value_of(name) == "true");
    CHECK(static_cast<bool>(option.parse));
    CHECK(test::contains(option.haproxy_lines, name == kStripPrefix ? "txn.shoal_route" : "txn.shoal_option_" + name));
  }
  CHECK(find_option(kStripWord) == nullptr);
}

TEST_CASE("Options have one text, however they were written") {
  CHECK(Options::from_text(" strip\tb=%2c;  a=%41\r\n").text() == "strip a=A b=%2C%3B");
  CHECK(Options::from_text("a=1 a=2").text() == "a=1");
  CHECK(Options::from_text("a b= =c D=1 e=% f=%4 g=%zz h=%-1 i=x%0D%0Ay j=%00 k&l=1").text().empty());
}

TEST_CASE("Only a first word `strip` strips the prefix, as in released proxies") {
  CHECK(Options::from_text("strip a=1").strips_prefix());
  for (const char* text : {"a=1 strip", "strip=true", "strip_prefix=true", "stripped"}) {
    CHECK_FALSE_MESSAGE(Options::from_text(text).strips_prefix(), text);
  }
}

TEST_CASE("A value that is refused changes nothing") {
  Options options(true, "limit=1");
  CHECK(options.set(kNumbers[0], "x") == "is not a number");
  CHECK(options.set(*find_option(kStripPrefix), "/api") == "is neither true nor false");
  CHECK(options.set(kTexts[0], "x\r\nCookie: y").starts_with("has a control character"));
  const std::string longest(Options::kPairsSizeMax - std::string_view("a= limit=1").size(), 'x');
  CHECK(options.set(kTexts[0], longest + "x").starts_with("is too long"));
  CHECK(options.text() == "strip limit=1");
  CHECK(options.set(kTexts[0], longest).empty());
}

TEST_CASE("Any options hold what was last set and survive their text, and a damaged text gives valid options") {
  Rng rng(1);
  int refused = 0;
  for (int round = 0; round < 300; ++round) {
    Options options;
    std::map<std::string_view, std::string> wanted;
    for (int step = 0; step < 12; ++step) {
      const bool strips = rng.one_in(2);
      REQUIRE(options.set(*find_option(kStripPrefix), strips ? "True" : "false").empty());
      const OptionSpec& option = kTexts[rng.below(std::size(kTexts))];
      const std::string value = any_value(rng);
      if (options.set(option, value).empty()) {
        wanted[option.name] = value;
      } else {
        ++refused;
      }
      REQUIRE(options.strips_prefix() == strips);
      for (const OptionSpec& one : kTexts) REQUIRE(options.value_of(one.name) == wanted[one.name]);
      check_text(options);
      check_text(Options::from_text(test::damaged(rng, options.text())));
    }
  }
  CHECK((refused > 0 && refused < 300));
}

TEST_CASE("HAProxy's map has only valid values of the options for which HAProxy has rules") {
  const Options options(true, "later=1 limit=x timeout=5");
  const Routes routes = {{"a.com/api", {"api", options}}, {"b.com", {"web", Options(false, "timeout=2 limit=1")}}};
  CHECK(map_lines(map_entries(routes, kNumbers)) == "a.com/api/ api/api&timeout=5\nb.com/ web&limit=1&timeout=2\n");
  CHECK(map_lines(map_entries(routes)) == "a.com/api/ api/api\nb.com/ web\n");
  std::string wrong;
  CHECK(options.checked(kNumbers, &wrong).text() == "timeout=5");
  CHECK(wrong == "limit is not a number");
}

TEST_CASE("An entry wins over what a released proxy passes on of it, and their other ties end as they do there") {
  const auto entry_with = [](bool strips, const char* pairs) { return Entry{{"api", Options(strips, pairs)}, 5, 7}; };
  CHECK(entry_with(false, "a=1").is_newer_than(entry_with(false, "")));
  CHECK(entry_with(true, "a=1").is_newer_than(entry_with(true, "")));
  CHECK(entry_with(true, "").is_newer_than(entry_with(false, "timeout=1")));
}

TEST_CASE("The longest entry fits into a page, so it cannot stop the copying of a table") {
  const Options options(true, "a=" + std::string(Options::kPairsSizeMax - 2, 'x'));
  REQUIRE(options.pairs().size() == Options::kPairsSizeMax);
  const Entry entry{{std::string(64, 'b'), options}, INT64_MAX, INT64_MAX};
  CHECK(entry_line(std::string(kRouteSizeMax, 'r'), entry).size() <= Page::kSizeMax);
}

}  // namespace shoal::route::options_test
