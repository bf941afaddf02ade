#include <doctest/doctest.h>

#include <string>

#include "sim/drain/simulation.h"
#include "support/seed_range.h"

namespace shoal::test::drain {

TEST_CASE("every drain ends, neither before its witnesses agree nor long after") {
  const SeedRange seeds = seed_range(5000);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    const std::string failure = simulate(seed);
    if (!failure.empty()) FAIL_CHECK(failure << "; repeat with SHOAL_SIM_SEEDS=" << seed << ".." << seed);
  }
}

TEST_CASE("seeds that once failed") {
  for (const std::uint64_t seed : {40'279, 140'490}) CHECK_MESSAGE(simulate(seed).empty(), "seed " << seed);
}

TEST_CASE("canary: each planted fault is found") {
  struct Row {
    Plant plant;
    std::string found_as;
  };
  const Row rows[] = {
      {Plant::kIgnoresSidecars, "too early: a worker is signalled with a request in flight"},
      {Plant::kIgnoresEtcd, "too early: a worker is signalled while in rotation"},
      {Plant::kLosesSidecarsResult, "too late: the worker is signalled"},
      {Plant::kKeepsEtcdsEarlierResult, "too early: a worker is signalled while in rotation"},
      {Plant::kStepsAsideWithoutSidecars, "too early: a renewal withdraws"},
      {Plant::kStepsAsideWithoutEtcd, "too early: a renewal withdraws"},
      {Plant::kNeverStepsAside, "too early: a worker is signalled without a drain"},
      {Plant::kPortsAlwaysIdle, "too early: a worker is signalled with a request in flight"},
      {Plant::kPortsNeverChecked, "too late: the worker is signalled"},
      {Plant::kIdlePortsOverruleEtcd, "too early: a worker is signalled while in rotation"},
      {Plant::kIdlePortsOverruleSilentSidecar, "too early: a worker is signalled while in rotation"},
      {Plant::kPrototypeOverrulesEtcd, "too early: a worker is signalled while in rotation"},
      {Plant::kStopSignalsNewGenerationAtOnce, "too early: a worker is signalled"},
      {Plant::kExitsBeforeKeyIsGone, "too early: the task exits"},
      {Plant::kNoTimeLimit, "never: the drain of a stop"},
      {Plant::kNoTimeLimit, "never: a renewal"},
      {Plant::kNoTimeLimit, "never: an unhealthy worker"},
      {Plant::kForgetsDeadSidecars, "too early: a worker is signalled while in rotation"},
      {Plant::kTrustsRestartedSidecar, "too early: a worker is signalled with a request in flight"},
      {Plant::kTrustsReturnedSidecar, "too early: a worker is signalled"},
      {Plant::kTrustsEveryPeer, "too early: a worker is signalled"},
      {Plant::kNeverBlocks, "too early: a worker is signalled while in rotation"},
      {Plant::kIgnoresMultiplexing, "too early: a worker is signalled with a request in flight"},
      {Plant::kCountsIdleConnections, "too late: the worker is signalled"},
      {Plant::kAllRequestsAreShort, "too early: a drain is cut short"},
      {Plant::kCutsSilently, "too early: a worker is signalled with a request in flight"},
  };
  for (const Row& row : rows) {
    bool is_found = false;
    for (std::uint64_t seed = 1; seed <= 5000 && !is_found; ++seed) {
      is_found = simulate(seed, row.plant).starts_with(row.found_as);
    }
    CHECK_MESSAGE(is_found, "plant " << static_cast<int>(row.plant) << " is not found as: " << row.found_as);
  }
}

}  // namespace shoal::test::drain
