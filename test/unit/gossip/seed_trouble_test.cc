#include "gossip/seed_trouble.h"

#include <doctest/doctest.h>

#include <string>

namespace seed_trouble_test {

using namespace shoal;
using gossip::SeedTrouble;

TEST_CASE("a seed's trouble is told once, and again when it is another one") {
  SeedTrouble trouble;
  Instant now{};
  CHECK(trouble.is_news(now, "a:1", "timed out"));
  CHECK_FALSE(trouble.is_news(now + 1h, "a:1", "timed out"));
  CHECK(trouble.is_news(now, "b:1", "timed out"));
  CHECK(trouble.is_news(now + 1h, "a:1", "refused"));
  trouble.clear();
  CHECK(trouble.is_news(now, "a:1", "refused"));
}

TEST_CASE("two reasons that take turns are told at a slow pace, and no more seeds than there are places") {
  SeedTrouble trouble;
  Instant now{};
  int told = 0;
  for (int i = 0; i < 60; ++i, now += 1s) told += trouble.is_news(now, "a:1", i % 2 == 0 ? "refused" : "timed out");
  CHECK(told <= 12);
  CHECK(told >= 8);
  for (std::size_t i = 1; i < SeedTrouble::kSeedsMax; ++i) CHECK(trouble.is_news(now, std::to_string(i), "refused"));
  CHECK_FALSE(trouble.is_news(now, "one more", "refused"));
}

}  // namespace seed_trouble_test
