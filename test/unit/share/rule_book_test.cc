#include "share/rule_book.h"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"

namespace shoal::share::rule_book_test {
namespace {

VersionedRule rule_of(const std::string& backend, std::uint64_t version, const std::string& text) {
  VersionedRule rule;
  rule.version = version;
  REQUIRE(rule.backend.assign(backend));
  REQUIRE(rule.text.assign(text));
  return rule;
}

VersionedRule random_rule(Rng& rng, std::uint64_t backends, std::uint64_t versions) {
  const std::string backend = "b" + std::to_string(rng.below(backends));
  const std::uint64_t version = 1 + rng.below(versions);
  return rule_of(backend, version, rng.one_in(3) ? "" : "v=2 " + std::to_string(rng.below(3)) + "%");
}

std::string contents(const RuleBook& book) {
  std::string out;
  for (const VersionedRule& rule : book.all()) {
    out.append(rule.backend.view()).append("@" + std::to_string(rule.version) + ":").append(rule.text.view()) += ";";
  }
  return out;
}

TEST_CASE("the highest version wins, and of equal ones the greater text") {
  RuleBook book;
  CHECK(book.digest() == 0);
  CHECK(book.merge(rule_of("web", 5, "v=2 1%")));
  CHECK_FALSE(book.merge(rule_of("web", 5, "v=2 1%")));
  CHECK_FALSE(book.merge(rule_of("web", 4, "v=2 9%")));
  CHECK(book.merge(rule_of("web", 5, "v=2 2%")));
  CHECK_FALSE(book.merge(rule_of("web", 5, "")));
  CHECK(book.merge(rule_of("api", kVersionMax, "v=3 0%")));
  CHECK(contents(book) == "api@9007199254740991:v=3 0%;web@5:v=2 2%;");
  CHECK(book.find("we") == nullptr);
  CHECK(book.find("zz") == nullptr);
}

TEST_CASE("a cleared rule stays, and keeps the older one out") {
  RuleBook book;
  REQUIRE(book.merge(rule_of("web", 1, "v=2 5%")));
  CHECK(book.in_force() == 1);
  CHECK(book.merge(rule_of("web", 2, "")));
  CHECK_FALSE(book.merge(rule_of("web", 1, "v=2 5%")));
  CHECK(book.in_force() == 0);
  CHECK(book.digest() != 0);
}

TEST_CASE("what is no rule changes nothing") {
  RuleBook book;
  REQUIRE(book.merge(rule_of("web", 1, "v=2 5%")));
  const std::uint64_t digest = book.digest();
  for (const VersionedRule& bad : {rule_of("", 2, "v=2 1%"), rule_of("a\nb", 2, "v=2 1%"), rule_of("api", 0, "v=2 1%"),
                                   rule_of("web", kVersionMax + 1, ""), rule_of("web", 2, "v=2 120%"),
                                   rule_of("web", 2, " "), rule_of("web", 2, "move-clients")}) {
    CHECK_FALSE(book.merge(bad));
  }
  CHECK(contents(book) == "web@1:v=2 5%;");
  CHECK(book.digest() == digest);
}

TEST_CASE("a full book gives up its oldest cleared rule, or else its oldest") {
  RuleBook book;
  for (std::uint64_t i = 0; i < RuleBook::kCapacity; ++i) {
    REQUIRE(book.merge(rule_of("b" + std::to_string(i), 10 + i, i == 7 || i == 9 ? "" : "v=2 1%")));
  }
  CHECK_FALSE(book.merge(rule_of("cleared", 1, "")));
  CHECK(book.merge(rule_of("x", 900, "v=2 1%")));
  CHECK(book.find("b7") == nullptr);
  CHECK(book.find("b9") != nullptr);
  CHECK(book.merge(rule_of("y", 901, "v=2 1%")));
  CHECK_FALSE(book.merge(rule_of("cleared", 999, "")));
  CHECK_FALSE(book.merge(rule_of("old", 1, "v=2 1%")));
  CHECK(book.merge(rule_of("z", 902, "v=2 1%")));
  CHECK(book.find("b0") == nullptr);
  CHECK(book.merge(rule_of("b1", 903, "")));
  CHECK(book.all().size() == RuleBook::kCapacity);
}

TEST_CASE("books that hear the same rules in any order are equal, and the digest tells each change") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    std::vector<VersionedRule> rules(40);
    RuleBook first;
    for (VersionedRule& rule : rules) {
      rule = random_rule(rng, 8, 4);
      const std::uint64_t before = first.digest();
      const bool is_news = first.merge(rule);
      REQUIRE(is_news == (first.digest() != before));
    }
    for (std::size_t i = rules.size(); i > 1; --i) std::swap(rules[i - 1], rules[rng.below(i)]);
    RuleBook second;
    for (const VersionedRule& rule : rules) second.merge(rule);
    REQUIRE(contents(first) == contents(second));
    REQUIRE(first.digest() == second.digest());
  }
}

TEST_CASE("full books that tell each other their rules become equal, and then have no more news") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    std::array<RuleBook, 3> books;
    for (RuleBook& book : books) {
      while (book.all().size() < RuleBook::kCapacity) book.merge(random_rule(rng, 400, 1000));
    }
    bool has_news = true;
    for (int round = 0; round < 20 && has_news; ++round) {
      has_news = false;
      for (std::size_t i = 0; i < books.size(); ++i) {
        for (const VersionedRule& rule : books[i].all()) has_news |= books[(i + 1) % books.size()].merge(rule);
      }
    }
    REQUIRE_FALSE(has_news);
    CHECK(books[0].digest() == books[1].digest());
    CHECK(books[0].digest() == books[2].digest());
  }
}

}  // namespace
}  // namespace shoal::share::rule_book_test
