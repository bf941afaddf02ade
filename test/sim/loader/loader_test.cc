#include <doctest/doctest.h>

#include <string>

#include "sim/loader/world.h"
#include "support/seed_range.h"

namespace shoal::test::loader {
namespace {

bool is_found(Plant plant, std::string_view law) {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    if (run(seed, plant).starts_with(law)) return true;
  }
  return false;
}

TEST_CASE("The proxy reaches its configuration and opens nothing, whatever happens on the way") {
  const SeedRange seeds = seed_range(1000);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    const std::string finding = run(seed, Plant::kNone, seeds.first == seeds.last);
    CHECK_MESSAGE(finding.empty(), finding, "; repeat with SHOAL_SIM_SEEDS=", seed, "..", seed);
  }
}

TEST_CASE("Each planted fault is found") {
  CHECK(is_found(Plant::kDeadSocketUnnoticed, "law 1"));
  CHECK(is_found(Plant::kMarkUnreported, "law 1"));
  CHECK(is_found(Plant::kEveryBackendHasServed, "law 2"));
  CHECK(is_found(Plant::kNoBackendIsBlamed, "law 3"));
}

}  // namespace
}  // namespace shoal::test::loader
