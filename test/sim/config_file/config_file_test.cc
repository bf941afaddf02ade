#include <doctest/doctest.h>

#include <string>

#include "sim/config_file/world.h"
#include "support/seed_range.h"

namespace shoal::test::config_file {
namespace {

/// Returns true if the injected fault `plant` makes some seed fail with a message that starts with `as`.
bool is_found(Plant plant, std::string_view as) {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    if (run(seed, plant).starts_with(as)) return true;
  }
  return false;
}

TEST_CASE("The file and every HAProxy end up with the servers, whatever happens on the way") {
  const SeedRange seeds = seed_range(1000);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    const std::string finding = run(seed, Plant::kNone, seeds.first == seeds.last);
    CHECK_MESSAGE(finding.empty(), finding, "; repeat with SHOAL_SIM_SEEDS=", seed, "..", seed);
  }
}

TEST_CASE("Each planted fault is found") {
  CHECK(is_found(Plant::kSignalOneWaitForAll, "reloads without end"));
  CHECK(is_found(Plant::kRefusalIsFinal, "a valid template is not in effect"));
  CHECK(is_found(Plant::kFallbackLoggedAsWritten, "the log is wrong about the template"));
  CHECK(is_found(Plant::kRefreshResetsBackoff, "a check is retried before"));
  CHECK(is_found(Plant::kRefreshResetsBackoff, "a write is retried before"));
  CHECK(is_found(Plant::kWriteResetsReloadBackoff, "a reload is retried before"));
  CHECK(is_found(Plant::kWeightsHeldAfterWrite, "a change is late"));
  CHECK(is_found(Plant::kLostReloadNotNoticed, "a HAProxy lacks the file"));
}

}  // namespace
}  // namespace shoal::test::config_file
