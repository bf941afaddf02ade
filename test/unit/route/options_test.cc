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
  std::string value(rng.below(rng.one_in(4) ? 1500 : 4), ' ');
  for (char& c : value) c = static_cast<char>(rng.one_in(8) ? 0x80 + rng.below(0x80) : ' ' + rng.below(95));
  return value;
}

void check_text(const Options& options) {
  CAPTURE(options.text());
  REQUIRE(options.pairs().size() <= Options::kPairsSizeMax);
  REQUIRE(options.text().find_first_not_of(
              "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~:/%=*'+, ") == std::string::npos);
  REQUIRE(Options::from_text(options.text()) == options);
  REQUIRE(Options(options.strips_prefix(), options.pairs()) == options);
}

}  // namespace

TEST_CASE("Each row of the option table has a name of its own that can be sent, and a parser") {
  for (const OptionSpec& option : option_table()) {
    const std::string name(option.name);
    CAPTURE(name);
    CHECK(find_option(name) == &option);
    CHECK(Options(true, name == kStripPrefix ? "" : name + "=true").value_of(name) == "true");
    CHECK(static_cast<bool>(option.parse));
  }
  CHECK(find_option(kStripWord) == nullptr);
}

TEST_CASE("Options have one text, however they were written") {
  CHECK(Options::from_text(" strip\tb=%2c;  a=%41\r\n").text() == "strip a=A b=%2C%3B");
  CHECK(Options::from_text("a=1 a=2").text() == "a=1,2");
}

TEST_CASE("A pair that cannot be read counts as a protection, because it may have been one") {
  const std::string too_long = "a=" + std::string(Options::kPairsSizeMax, 'x');
  for (const std::string text : {"a", "b=", "=c", "D=1", "e=%", "f=%4", "g=%zz", "h=%-1", "i=x%0D%0Ay", "j=%00",
                                 "k&l=1", "allow=10.0.0.0/8,,1.2.3.4", "0.auth=a", too_long.c_str()}) {
    const Options options = Options::from_text(text);
    CHECK_MESSAGE((options.text() == "require_repair=true" && options.is_protected()), text);
  }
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

TEST_CASE("Checking options drops invalid ones, but never a protection") {
  std::string wrong;
  CHECK(Options(true, "later=1 limit=x timeout=5").checked(kNumbers, &wrong).text() == "strip later=1 timeout=5");
  CHECK(wrong == "limit is not a number");
  for (const char* text : {"allow=10.0.0.0/33", "auth=a%20b%3B", "2.auth=a,off", "require_later=1"}) {
    CHECK_MESSAGE(Options(false, text).checked(option_table()).has_unknown_protection(), text);
  }
}

TEST_CASE("An entry wins over what a released proxy passes on of it, and their other ties end as they do there") {
  const auto entry_with = [](bool strips, const char* pairs) { return Entry{{"api", Options(strips, pairs)}, 5, 7}; };
  CHECK(entry_with(false, "a=1").is_newer_than(entry_with(false, "")));
  CHECK(entry_with(true, "a=1").is_newer_than(entry_with(true, "")));
  CHECK(entry_with(true, "").is_newer_than(entry_with(false, "timeout=1")));
}

TEST_CASE("The longest entry fits into a page, so it cannot stop the copying of a table") {
  const std::string route(kRouteSizeMax, 'r');
  const auto entry_of = [](std::size_t size) {
    constexpr std::int64_t kLatest = (std::int64_t{1} << 62) - 1;
    return Entry{{std::string(64, 'b'), Options(true, "a=" + std::string(size - 2, 'x'))}, kLatest, kLatest};
  };
  RouteTable table;
  CHECK_FALSE(table.put(route, entry_of(kAnnouncedSizeMax - kRouteSizeMax + 1)));
  REQUIRE(table.put(route, entry_of(kAnnouncedSizeMax - kRouteSizeMax)));
  CHECK(entry_line(route, *table.find(route)).size() <= Page::kSizeMax);
}

}  // namespace shoal::route::options_test
