#include <algorithm>
#include <string_view>

#include "doctest/doctest.h"
#include "sim/ejection/steady_errors.h"
#include "sim/ejection/world.h"
#include "support/seed_range.h"

namespace shoal::test::ejection {
namespace {

TEST_CASE("failing servers leave and return, the others stay, and the floor holds") {
  const SeedRange seeds = seed_range(100);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    CAPTURE(seed);
    const std::string failure = run(seed);
    CHECK_MESSAGE(failure.empty(), failure);
  }
}

TEST_CASE("a server that was down before a reload, and has recovered, can be ejected") { CHECK(run(568) == ""); }

TEST_CASE("of one of four that fails everything, at most ten errors get through; one that fails 30 % is out in 10 s") {
  std::uint64_t errors = 0, late = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    errors = std::max(errors, fail_one_of_four(seed, 100, seed % 2 == 0).errors);
    late += fail_one_of_four(seed, 30, seed % 2 == 0).took < 10s ? 0 : 1;
  }
  MESSAGE("at worst ", errors, " errors; late in ", late, " of 200");
  CHECK(errors <= 10);
  // The faulty server gets 100 requests in 10 s, and fails 30 of them on average. In about 1% of runs it happens to
  // fail fewer than 20, which delays the detection. So tolerate a few late runs.
  CHECK(late <= 4);
}

TEST_CASE("shared outages keep no server out for longer than a first ejection") {
  Duration longest{};
  for (std::uint64_t seed = 1; seed <= 10; ++seed) longest = std::max(longest, longest_absence_after_outages(seed));
  MESSAGE("out for at most ", to_ms(longest), " ms");
  CHECK(longest < 13s);
}

TEST_CASE("a day of evenly spread errors has no outlier") {
  // Each case reads the counters as often as the sidecar would under that load.
  for (const Steady& load : {Steady{2, 1}, Steady{2, 100, 10'000, 100ms}, Steady{4, 40}, Steady{4, 400, 10'000, 100ms},
                             Steady{4, 40, 50'000, 100ms}, Steady{8, 10'000, 10'000, 100ms}, Steady{30, 300},
                             Steady{200, 2000, 10'000, 1s}}) {
    CAPTURE(load.servers);
    CAPTURE(load.rate);
    CHECK(count_outliers(load, seed_range(1).first) == 0);
  }
}

TEST_CASE("each planted fault is found") {
  const struct {
    Plant plant;
    std::string_view found_as;
  } plants[] = {
      {Plant::kNoFloor, "below the floor"},
      {Plant::kBlindToChecks, "below the floor"},
      {Plant::kBlindToErrors, "a failing server stays"},
      {Plant::kBlindToRetries, "a failing server stays"},
      {Plant::kBlamesTheFirst, "a server like its peers is ejected"},
      {Plant::kForgetsAtReload, "an ejected server serves"},
      {Plant::kKeepsWeight, "it looks like an operator's"},
      {Plant::kNeverEnables, "a server stays out"},
  };
  for (const auto& planted : plants) {
    CAPTURE(planted.plant);
    std::uint64_t seed = 1;
    while (seed <= 100 && !run(seed, planted.plant).starts_with(planted.found_as)) ++seed;
    CHECK(seed <= 100);
  }
}

}  // namespace
}  // namespace shoal::test::ejection
