#include <string_view>

#include "doctest/doctest.h"
#include "sim/etcd_outage/world.h"
#include "support/seed_range.h"

namespace shoal::test::etcd_outage {
namespace {

TEST_CASE("outages of etcd remove no living task's server and keep no ended one's for long") {
  const SeedRange seeds = seed_range(1000);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    CAPTURE(seed);
    const std::string failure = run(seed);
    CHECK_MESSAGE(failure.empty(), failure);
  }
}

TEST_CASE("a restored store that hides a key's return from the watch is read again in time") {
  // These seeds are listed explicitly because only about one random run in 20,000 produces this situation.
  for (const std::uint64_t seed : {34703, 39010, 67588}) {
    CAPTURE(seed);
    CHECK(run(seed) == "");
    CHECK(run(seed, Plant::kNoSecondRead) != "");
  }
}

TEST_CASE("a freeze that is just long enough for a lease to expire is noticed") {
  for (const std::uint64_t seed : {34363, 99271}) CHECK(run(seed) == "");
}

TEST_CASE("each planted fault is found") {
  constexpr std::string_view kRemoved = "a living task's server was removed";
  constexpr std::string_view kStayed = "an ended task's server stayed";
  const struct {
    std::string name;
    Plant plant;
    std::string_view found_as;
  } plants[] = {
      {"no grace", Plant::kNoGrace, kRemoved},
      {"no probe", Plant::kNoProbe, kRemoved},
      {"no extension", Plant::kNoExtension, kRemoved},
      {"no grace at the start", Plant::kNoGraceAtStart, kRemoved},
      {"an old copy is current", Plant::kOldCopyIsCurrent, kRemoved},
      {"grace for all", Plant::kGraceForAll, kStayed},
      {"grace too long", Plant::kGraceTooLong, kStayed},
  };
  for (const auto& planted : plants) {
    CAPTURE(planted.name);
    std::uint64_t seed = 1;
    while (seed <= 1000 && !run(seed, planted.plant).starts_with(planted.found_as)) ++seed;
    CHECK(seed <= 1000);
  }
}

}  // namespace
}  // namespace shoal::test::etcd_outage
