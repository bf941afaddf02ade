#include <algorithm>
#include <cstdio>
#include <vector>

#include "doctest/doctest.h"
#include "sim/rollout/world.h"
#include "support/seed_range.h"

namespace shoal::test::rollout {
namespace {

using Reason = share::Rollout::Reason;

TEST_CASE("a good version is never rolled back") {
  const SeedRange seeds = seed_range(1000);
  std::uint64_t undecided = 0;
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    const Outcome outcome = run(random_world(seed), seed);
    CHECK_MESSAGE(!outcome.is_rolled_back, "seed ", seed, " step ", outcome.step, " reason ", int(outcome.reason));
    undecided += outcome.reason == Reason::kDone ? 0 : 1;
  }
  MESSAGE(undecided, " did not reach the end");
  CHECK(undecided * 1000 <= seeds.last - seeds.first + 1);
}

TEST_CASE("a version that fails a fifth of its requests is rolled back in the first step") {
  const SeedRange seeds = seed_range(1000);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    World world = random_world(seed);
    world.fault = Fault::kFails;
    const Outcome outcome = run(world, seed);
    CHECK_MESSAGE((outcome.reason == Reason::kErrors && outcome.step == 0), "seed ", seed, " step ", outcome.step,
                  " reason ", int(outcome.reason), " rate ", world.requests_per_second, " baseline ", world.baseline,
                  " outages ", world.has_outages);
  }
}

TEST_CASE("each fault ends the step in which it begins, the last one too") {
  struct Case {
    Fault fault;
    Reason reason;
    Duration within;
  };
  for (const Case& each :
       {Case{Fault::kFails, Reason::kErrors, 60s}, Case{Fault::kFailsInBursts, Reason::kErrors, 12min},
        Case{Fault::kHangs, Reason::kHangs, 25s}, Case{Fault::kDies, Reason::kNoHealthyTask, 4s},
        Case{Fault::kIsEjected, Reason::kEjected, 1s}, Case{Fault::kIsReplaced, Reason::kReplaced, 0s}}) {
    for (std::uint64_t seed = 0; seed < 30; ++seed) {
      World world;
      world.baseline = 0.005;
      world.fault = each.fault;
      world.fault_from_step = seed % 3;
      const Outcome outcome = run(world, seed);
      INFO("fault ", int(each.fault), " seed ", seed);
      CHECK(outcome.reason == each.reason);
      CHECK(outcome.step == world.fault_from_step);
      CHECK(outcome.is_rolled_back == (each.fault != Fault::kIsReplaced));
      CHECK(to_ms(outcome.in_step) <= to_ms(each.within));
    }
  }
}

TEST_CASE("too few requests hold a step longer, and at the timeout end the rollout there") {
  World world;
  world.requests_per_second = 1;
  const Outcome outcome = run(world, 1);
  CHECK(outcome.reason == Reason::kFewRequests);
  CHECK(outcome.step == 0);
  CHECK(!outcome.is_rolled_back);
  CHECK(outcome.in_step == 12min);
}

TEST_CASE("one ejected task of many is no reason to roll back") {
  World world;
  world.new_tasks = 3;
  world.fault = Fault::kIsEjected;
  CHECK(run(world, 1).reason == Reason::kDone);
}

TEST_CASE("detection limits" * doctest::skip()) {
  std::printf(
      "requests/s  baseline  added   rolled back  in step 1  undecided  median seconds, requests in the step\n");
  for (const double rate : {20.0, 1000.0}) {
    for (const double baseline : {0.001, 0.05}) {
      for (const double failing : {0.005, 0.01, 0.02, 0.03, 0.05, 0.1, 0.2, 1.0}) {
        World world;
        world.requests_per_second = rate;
        world.baseline = baseline;
        world.fault = Fault::kFails;
        world.failing = failing;
        std::vector<Outcome> back;
        int first = 0;
        int undecided = 0;
        for (std::uint64_t seed = 0; seed < 100; ++seed) {
          const Outcome outcome = run(world, seed);
          if (outcome.is_rolled_back) back.push_back(outcome);
          first += outcome.is_rolled_back && outcome.step == 0 ? 1 : 0;
          undecided += outcome.reason == Reason::kInDoubt ? 1 : 0;
        }
        std::sort(back.begin(), back.end(), [](const Outcome& a, const Outcome& b) { return a.in_step < b.in_step; });
        const Outcome median = back.empty() ? Outcome{} : back[back.size() / 2];
        std::printf("%10.0f  %7.1f%%  %5.1f%%  %10zu%%  %8d%%  %8d%%  %6ld %6lu\n", rate, 100 * baseline, 100 * failing,
                    back.size(), first, undecided, to_ms(median.in_step) / 1000, median.new_requests);
      }
    }
  }
}

}  // namespace
}  // namespace shoal::test::rollout
