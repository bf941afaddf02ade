#include "share/rule.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "base/safe_text.h"

namespace shoal::share::rule_test {
namespace {

Rule rule_of(const std::string& text) {
  Rule rule;
  REQUIRE(parse_rule(text, rule) == "");
  return rule;
}

/// Applies `change` to the rule `before`. Returns the text of the new rule, or the error message.
std::string changed(const std::string& before, const std::string& change) {
  Rule rule = rule_of(before);
  const std::string wrong = change_rule(rule, rule_of(change));
  return wrong.empty() ? to_text(rule) : wrong;
}

std::uint32_t sum_wanted(const Rule& rule) {
  std::uint32_t sum = 0;
  for (Side side = 0; side < kSidesMax; ++side) sum += rule.wanted(side);
  return sum;
}

/// Returns the text of a random rule. The rule is often invalid, because tags may repeat and the shares may exceed
/// 100%.
std::string random_text(Rng& rng, std::uint64_t shares_max) {
  std::string text;
  for (std::uint64_t left = 1 + rng.below(shares_max); left > 0; --left) {
    text += "v=" + std::to_string(rng.below(9)) + (rng.one_in(4) ? "\t " : " ");
    const std::uint64_t amount = rng.one_in(3) ? rng.below(2) * kWhole : rng.below(4000);
    text += amount_text(static_cast<std::uint32_t>(amount)) + "\n";
  }
  return rng.one_in(4) ? text + std::string(kMoveClients) : text;
}

TEST_CASE("the others get what the shares leave") {
  const Rule rule = rule_of("version=v2 5% version=v3 0.25");
  CHECK(rule.wanted(0) == 500);
  CHECK(rule.wanted(1) == 25);
  CHECK(rule.wanted(2) == 0);
  CHECK(rule.wanted(kOthers) == 9475);
  CHECK(to_text(rule) == "version=v2 5% version=v3 0.25%");
  CHECK(rule_of(" \t\r\n").empty());
  CHECK(Rule{}.wanted(kOthers) == kWhole);
}

TEST_CASE("100% is all that the other shares leave") {
  const Rule rule = rule_of("v=2 100% v=3 5%");
  CHECK(rule.wanted(0) == 9500);
  CHECK(rule.wanted(1) == 500);
  CHECK(rule.wanted(kOthers) == 0);
}

TEST_CASE("every amount reads back from its text, and nothing else is one") {
  std::uint16_t read = 0;
  for (std::uint32_t amount = 0; amount <= kWhole; ++amount) {
    REQUIRE(parse_amount(amount_text(amount), read) == "");
    REQUIRE(read == amount);
  }
  const std::vector<std::pair<std::string, int>> spellings = {{"5", 500}, {".5%", 50}, {"5.", 500}, {"100.00%", 10000}};
  for (const auto& [text, amount] : spellings) {
    CHECK(parse_amount(text, read) == "");
    CHECK(read == amount);
  }
  for (const std::string text : {"", "%", ".", "-1", "+5", "100.01", "120%", "0.001", "5%%", "5,5,5", "5,000", "1e1",
                                 "1.2.3", " 5", "65536", "4294967301"}) {
    CHECK_MESSAGE(parse_amount(text, read).ends_with("write 0% to 100%, with at most two decimals"), text);
  }
}

TEST_CASE("a bad rule is refused in words that are safe to print") {
  const std::string long_value(127, 'x');
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"v2 5%", "is not a tag"},
      {"=v2 5%", "is not a tag"},
      {"v= 5%", "is not a tag"},
      {"v=2.* 0%", "is a pattern"},
      {"v=2", "has no share"},
      {"v=2 v=3 5%", "is not a share"},
      {"v=2 5% v=2 6%", "is named twice"},
      {"v=2 60% v=3 40.01%", "more than 100%"},
      {"v=2 100% v=3 100%", "more than 100%"},
      {"move-clients", "needs a share"},
      {"v=\x1b[2J 5%", "control character"},
      {"v=\xff 5%", "control character"},
      {std::string("v=a\0b 5%", 8), "control character"},
      {std::string(64, 'n') + "=v 5%", "is too long"},
      {"v=x" + long_value + " 5%", "is too long"},
      {"a=" + long_value + " 1 b=" + long_value + " 1 c=" + long_value + " 1", "at most 300 bytes"},
      {"v=1 1 v=2 1 v=3 1 v=4 1 v=5 1 v=6 1 v=7 1", "at most 6 shares"},
      {std::string(79, 'x') + "\xc3\xa4" + std::string(100'000, 'x'), "is not a tag"},
  };
  for (const auto& [text, words] : cases) {
    Rule rule;
    const std::string wrong = parse_rule(text, rule);
    CHECK_MESSAGE(wrong.find(words) != std::string::npos, wrong);
    CHECK(plain_text(wrong) == wrong);
    CHECK(wrong.size() < 200);
  }
  CHECK(rule_of(std::string(63, 'n') + "=" + long_value + " 5%").shares[0].value == long_value);
  CHECK(rule_of("image=a=b 5%").shares[0].value == "a=b");
}

TEST_CASE("a task that fits several shares is on the side of the smallest") {
  const Rule rule = rule_of("version=v2 100% track=canary 5% host=bad 0%");
  const auto side = [&rule](std::map<std::string_view, std::string_view> tags) {
    return rule.side_of([&tags](std::string_view name) { return tags[name]; });
  };
  CHECK(side({}) == kOthers);
  CHECK(side({{"version", "v22"}}) == kOthers);
  CHECK(side({{"version", "v2"}}) == 0);
  CHECK(side({{"version", "v2"}, {"track", "canary"}}) == 1);
  CHECK(side({{"version", "v2"}, {"track", "canary"}, {"host", "bad"}}) == 2);
}

TEST_CASE("a change sets the shares that it names and keeps the others") {
  CHECK(changed("", "v=2 5%") == "v=2 5%");
  CHECK(changed("v=2 5% v=3 1%", "v=2 25%") == "v=3 1% v=2 25%");
  CHECK(changed("v=2 100%", "v=3 5%") == "v=2 100% v=3 5%");
  CHECK(changed("v=2 100% v=3 5%", "v=3 0% move-clients") == "v=2 100% v=3 0% move-clients");
  CHECK(changed("v=2 100% v=3 5%", "v=3 100%") == "v=3 100%");
  CHECK(changed("v=2 0% move-clients", "v=3 100%") == "v=2 0% v=3 100%");
  CHECK(changed("v=2 60%", "v=3 50%").starts_with("the shares add up to more than 100% (v=2 60% v=3 50%)"));
  CHECK(changed("v=2 5%", "v=3 100%").ends_with("set the others to 0%"));
  const std::string full = "v=1 0 v=2 0 v=3 0 v=4 0 v=5 0 v=6 0";
  CHECK(changed(full, "v=1 5%").ends_with("v=6 0% v=1 5%"));
  CHECK(changed(full, "v=7 5%").starts_with("a rule has at most 6 shares"));
}

TEST_CASE("the tolerance is a tenth of a share, and at most half a percent") {
  CHECK(tolerance_of(0) == 1);
  CHECK(tolerance_of(100) == 10);
  CHECK(tolerance_of(kWhole) == 50);
}

TEST_CASE("any rule reads back from its text, and its sides add up to 100%") {
  Rng rng(30);
  int taken = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string text = random_text(rng, 7);
    if (rng.one_in(3)) {
      const std::size_t at = rng.below(text.size());
      text[at] = static_cast<char>(rng.below(256));
    }
    Rule rule;
    if (!parse_rule(text, rule).empty()) continue;
    ++taken;
    CAPTURE(text);
    const Rule again = rule_of(to_text(rule));
    REQUIRE(to_text(again) == to_text(rule));
    REQUIRE(again.moves_clients == rule.moves_clients);
    for (Side side = 0; side < kSidesMax; ++side) REQUIRE(again.wanted(side) == rule.wanted(side));
    REQUIRE(sum_wanted(rule) == kWhole);
  }
  CHECK(taken > 1000);
}

TEST_CASE("any change that is taken gives a rule with exactly the shares that were asked for") {
  Rng rng(31);
  Rule rule;
  int taken = 0;
  for (int round = 0; round < 5000; ++round) {
    if (rng.one_in(10)) rule = {};
    Rule change;
    Rule next = rule;
    if (!parse_rule(random_text(rng, 2), change).empty() || !change_rule(next, change).empty()) continue;
    ++taken;
    CAPTURE(to_text(rule) + " + " + to_text(change));
    std::map<std::string, std::uint16_t> model;
    for (const Share& share : rule.shares) model[tag_text(share)] = share.amount;
    for (const Share& share : change.shares) {
      if (share.amount == kWhole) std::erase_if(model, [](const auto& old) { return old.second == kWhole; });
      model[tag_text(share)] = share.amount;
    }
    REQUIRE(next.shares.size() == model.size());
    for (const Share& share : next.shares) REQUIRE(model.at(tag_text(share)) == share.amount);
    for (const Share& share : change.shares) {
      REQUIRE(next.wanted(next.side_of([&share](std::string_view) { return share.value.view(); })) == share.amount);
    }
    REQUIRE(sum_wanted(rule_of(to_text(next))) == kWhole);
    REQUIRE(changed(to_text(next), to_text(change)) == to_text(next));
    rule = next;
  }
  CHECK(taken > 1000);
}

TEST_CASE("a share may be written as in any locale") {
  Rule rule;
  REQUIRE(parse_rule("a=1 5 % b=1 5,5% c=1 0,25\u00a0% d=1 7\u202f% e=1 0.5", rule) == "");
  CHECK(to_text(rule) == "a=1 5% b=1 5.5% c=1 0.25% d=1 7% e=1 0.5%");
  CHECK(parse_rule("a=1 5% %", rule) != "");
  CHECK(note_on_fraction("0.5") == "0.5 means 0.5%; for 50%, write 50%");
  for (const char* const plain : {"0.5%", "1", "0", "2.5", "a=1"}) CHECK(note_on_fraction(plain) == "");
}

}  // namespace
}  // namespace shoal::share::rule_test
