#include "share/rule_memory.h"

#include <doctest/doctest.h>

#include "base/rng.h"
#include "share/rule_book.h"

namespace shoal::share::rule_memory_test {
namespace {

RuleMemory any_memory(Rng& rng) {
  RuleMemory memory{.is_complete = rng.one_in(2),
                    .rolled_back = static_cast<std::uint8_t>(rng.below(64)),
                    .previous = static_cast<VersionId>(rng.next())};
  for (auto count = rng.below(12); count > 0; --count) memory.add_seen(version_id("v", std::to_string(rng.below(20))));
  return memory;
}

RuleMemory merged(RuleMemory first, const RuleMemory& second) {
  first.merge(second);
  return first;
}

}  // namespace

TEST_CASE("A version's id is the same in every release, and depends on the tag's name") {
  CHECK(version_id("version", "v1") == 3152110885U);
  CHECK(version_id("release", "v1") != version_id("version", "v1"));
}

TEST_CASE("A version is new only if a complete list with room to spare lacks it") {
  RuleMemory memory;
  memory.add_seen(1);
  CHECK_FALSE(memory.is_new(1000));
  memory.is_complete = true;
  CHECK(memory.is_new(1000));
  for (VersionId version = 90; version > 1; --version) memory.add_seen(version);
  for (VersionId version = 1; version <= 90; ++version) CHECK_FALSE(memory.is_new(version));
}

TEST_CASE("Memories merge to the same in any order, and come back from their text") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    Rng rng(seed);
    const RuleMemory a = any_memory(rng);
    const RuleMemory b = any_memory(rng);
    const RuleMemory c = any_memory(rng);
    RuleMemory all = merged(merged(a, b), c);
    CHECK(all == merged(merged(c, a), b));
    CHECK_FALSE(all.merge(b));
    CHECK(parse_memory(to_text(a) + " later=word\r\n") == a);
  }
}

TEST_CASE("A damaged text is no memory") {
  for (const char* const text : {"", "seen=1", "complete=1 seen=", "complete=1 seen=4294967296",
                                 "complete=1 rolled_back=256", "complete=1 se"}) {
    CHECK_FALSE(parse_memory(text).has_value());
  }
}

TEST_CASE("A book keeps a memory beside copies that lack it, and its digest stays that of older members") {
  const VersionedRule bare{FixedString<64>("web"), 10, RuleText("version=v2 0%")};
  VersionedRule rule = bare;
  rule.memory = RuleMemory{.rolled_back = 1};
  RuleBook book;
  book.merge(bare);
  const std::uint64_t digest = book.digest();
  CHECK(book.merge(rule));
  CHECK_FALSE(book.merge(bare));
  CHECK(book.find("web")->memory == rule.memory);
  CHECK(book.digest() == digest);
  CHECK(book.merge({bare.backend, 11, bare.text}));
  CHECK_FALSE(book.merge(rule));
  CHECK_FALSE(book.find("web")->memory.has_value());
}

}  // namespace shoal::share::rule_memory_test
