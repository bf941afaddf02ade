#include <utility>

#include "doctest/doctest.h"
#include "sim/address_reuse/world.h"
#include "support/seed_range.h"

namespace shoal::test::address_reuse {
namespace {

TEST_CASE("a reused address gets the requests of its living task, and no others") {
  const SeedRange seeds = seed_range(300);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    CAPTURE(seed);
    const std::string failure = run(seed);
    CHECK_MESSAGE(failure.empty(), failure);
  }
}

TEST_CASE("each planted fault is found") {
  for (const auto& [plant, finding] :
       {std::pair(Plant::kDeadLeasesRenew, kWrongService), std::pair(Plant::kNoLeaseRenews, kNotServed)}) {
    std::uint64_t seed = 1;
    while (seed <= 100 && !run(seed, plant).starts_with(finding)) ++seed;
    CHECK(seed <= 100);
  }
}

}  // namespace
}  // namespace shoal::test::address_reuse
