#include <algorithm>
#include <cstdio>
#include <sstream>
#include <vector>

#include "doctest/doctest.h"
#include "sim/rollout/world.h"
#include "support/seed_range.h"

namespace shoal::test::rollout {
namespace {

using Reason = share::Rollout::Reason;

std::string describe(std::uint64_t seed, const World& world, const Outcome& outcome) {
  std::ostringstream text;
  text << "seed " << seed << ": fault " << int(world.fault) << " rate " << world.requests_per_second << " baseline "
       << world.baseline << " outages " << world.has_outages << " hiccups " << world.has_hiccups << " tasks "
       << world.new_tasks << " unevenness " << world.unevenness << " -> step " << outcome.step << " reason "
       << int(outcome.reason) << " symptom " << (outcome.symptom ? int(*outcome.symptom) : -1) << " trials "
       << outcome.trials << " after " << to_ms(outcome.in_step) << " ms";
  return text.str();
}

TEST_CASE("of 1,000 good versions at most one is rolled back, and one undecided") {
  const SeedRange seeds = seed_range(1000);
  std::uint64_t rolled_back = 0;
  std::uint64_t undecided = 0;
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    const World world = random_world(seed);
    const Outcome outcome = run(world, seed);
    if (outcome.reason == Reason::kDone) continue;
    ++(outcome.is_rolled_back ? rolled_back : undecided);
    MESSAGE(describe(seed, world, outcome));
  }
  MESSAGE(rolled_back, " rolled back, ", undecided, " undecided");
  CHECK(std::max(rolled_back, undecided) * 1000 <= seeds.last - seeds.first + 1);
}

TEST_CASE("a bad version is rolled back in the first step") {
  const SeedRange seeds = seed_range(1000);
  for (const Fault fault : {Fault::kFails, Fault::kAnswers4xx, Fault::kIsAborted, Fault::kIsSlow, Fault::kCrashes,
                            Fault::kFailsAfterOutage}) {
    std::uint64_t missed = 0;
    for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
      World world = random_world(seed);
      world.fault = fault;
      if (fault == Fault::kFailsAfterOutage) {
        world.failing = 0.1;
        world.baseline = std::min(world.baseline, 0.005);
      }
      const Outcome outcome = run(world, seed);
      if (outcome.is_rolled_back && outcome.step == 0) continue;
      ++missed;
      MESSAGE(describe(seed, world, outcome));
    }
    // Tolerate fewer than one miss in 1,000 runs. A rollout step can pass after only 200 requests, and so small a
    // sample may look good by chance.
    CHECK_MESSAGE(missed * 1000 < seeds.last - seeds.first + 1, "fault ", int(fault));
  }
}

TEST_CASE("each fault ends the step in which it begins, the last one too") {
  using share::Symptom;
  struct Case {
    Fault fault;
    Reason reason;
    Duration within;
    std::optional<Symptom> symptom{};
  };
  for (const Case& each : {
           Case{Fault::kFails, Reason::kWorse, 60s, Symptom::kErrors},
           Case{Fault::kFailsInBursts, Reason::kWorse, 12min, Symptom::kErrors},
           Case{Fault::kAnswers4xx, Reason::kWorse, 20s, Symptom::kStatus4xx},
           Case{Fault::kIsAborted, Reason::kWorse, 100s, Symptom::kAborts},
           Case{Fault::kIsSlow, Reason::kWorse, 100s, Symptom::kSlow},
           Case{Fault::kTrickles, Reason::kWorse, 3min, Symptom::kSlow},
           Case{Fault::kCrashes, Reason::kCrashes, 15s},
           Case{Fault::kHangs, Reason::kHangs, 15s},
           Case{Fault::kDies, Reason::kNoHealthyTask, 11s},
           Case{Fault::kIsEjected, Reason::kEjected, 11s},
           Case{Fault::kIsReplaced, Reason::kReplaced, 0s},
       }) {
    for (std::uint64_t seed = 0; seed < 30; ++seed) {
      World world;
      world.baseline = 0.005;
      world.fault = each.fault;
      world.fault_from_step = seed % 3;
      const Outcome outcome = run(world, seed);
      INFO(describe(seed, world, outcome));
      CHECK(outcome.reason == each.reason);
      CHECK(outcome.symptom == each.symptom);
      CHECK(outcome.step == world.fault_from_step);
      CHECK(outcome.is_rolled_back == (each.fault != Fault::kIsReplaced));
      CHECK(to_ms(outcome.in_step) <= to_ms(each.within));
    }
  }
}

TEST_CASE("at 100% the old side is tried at once, and a version that only fails under full load is rolled back") {
  World world;
  world.failing = 1;
  world.fault = Fault::kFails;
  world.fault_from_step = 2;
  const Outcome failing = run(world, 1);
  CHECK((failing.is_rolled_back && failing.trials == 1 && failing.in_step <= 10s));
  world.fault = Fault::kFailsUnderLoad;
  const Outcome overloaded = run(world, 1);
  CHECK((overloaded.is_rolled_back && overloaded.in_step <= 30s));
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
