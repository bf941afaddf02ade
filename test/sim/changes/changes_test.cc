#include <doctest/doctest.h>

#include <cstdio>
#include <cstdlib>
#include <string>

#include "sim/changes/laws.h"
#include "support/seed_range.h"

namespace shoal::test::changes {
namespace {

// A verdict by a handful of requests can be wrong, as when a site's only three visitors all ask for a broken page.
// That happens about once in 1,000 seeds. The limit leaves room for the scatter between ranges of seeds.
constexpr std::uint64_t kSeedsPerWrongVerdict = 400;

TEST_CASE("Every change of version keeps the five laws") {
  const SeedRange seeds = seed_range(1000);
  std::uint64_t wrong_verdicts = 0;
  std::string stories;
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    const Run result = run(seed);
    const std::string line = std::to_string(seed) + " [" + result.breach + "] " + result.summary;
    if (std::getenv("SHOAL_SIM_TRACE") != nullptr) std::puts(line.c_str());
    if (result.breach.empty()) continue;
    stories += "\n" + line + result.story;
    ++wrong_verdicts;
    CHECK_MESSAGE(result.breach < "law 4", line, result.story);
  }
  CHECK_MESSAGE(wrong_verdicts <= (seeds.last - seeds.first + 1) / kSeedsPerWrongVerdict, stories);
}

}  // namespace
}  // namespace shoal::test::changes
