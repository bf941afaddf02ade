#include "doctest/doctest.h"
#include "sim/versions/world.h"
#include "support/seed_range.h"

namespace shoal::test::versions {

TEST_CASE("requests go to the chosen version, in whatever order tasks restart, scale and fail") {
  const SeedRange seeds = seed_range(60);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    CAPTURE(seed);
    CHECK(run_versions(seed) == "");
  }
}

TEST_CASE("a sidecar that loses a part of its knowledge is found out") {
  for (const Plant plant : {Plant::kForgetsVersions, Plant::kForgetsRollbacks, Plant::kForgetsStandIns,
                            Plant::kForgetsOrder, Plant::kHidesStarts}) {
    bool is_found = false;
    for (std::uint64_t seed = 1; seed <= 100 && !is_found; ++seed) is_found = !run_versions(seed, plant).empty();
    CHECK(is_found);
  }
}

}  // namespace shoal::test::versions
