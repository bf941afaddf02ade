#include <doctest/doctest.h>

#include <utility>

#include "sim/trust/world.h"
#include "support/seed_range.h"

namespace shoal::test::tokens {
namespace {

TEST_CASE("a member with the gossip key and one task's token harms no other service") {
  const SeedRange seeds = seed_range(150);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    CAPTURE(seed);
    const std::string failure = run(seed).failure;
    CHECK_MESSAGE(failure.empty(), failure);
  }
}

TEST_CASE("the rogue speaks the protocol well enough to get what its token allows") {
  int served = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) served += run(seed).rogue_was_served ? 1 : 0;
  CHECK(served >= 5);
}

TEST_CASE("the sample requests find their services") {
  int routed = 0;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) routed += run(seed).sample_requests_routed;
  CHECK(routed >= 30);
}

TEST_CASE("the outcomes alone show that a token has reached beyond its own service") {
  for (const auto& [plant, finding] : {
           std::pair(Plant::kProxyOnlyReports, kMisrouted),
           std::pair(Plant::kCallsAreNotChecked, kMisrouted),
           std::pair(Plant::kCallsAreNotChecked, kLeavesRotation),
           std::pair(Plant::kCallsAreNotChecked, kClusterIsChanged),
           std::pair(Plant::kPortsAreForgotten, kNotServed),
       }) {
    std::uint64_t seed = 1;
    while (seed <= 100 && !run(seed, plant, Checks::kOutcomesOnly).failure.starts_with(finding)) ++seed;
    const int number = static_cast<int>(plant);
    CAPTURE(number);
    CHECK(seed <= 100);
  }
}

TEST_CASE("each planted fault is found") {
  for (const auto& [plant, finding] : {
           std::pair(Plant::kProxyOnlyReports, kExceedsToken),
           std::pair(Plant::kProxyBelievesGossip, kIsChanged),
           std::pair(Plant::kSidecarIgnoresTokens, kLeavesRotation),
           std::pair(Plant::kSidecarIgnoresFailures, kStaysInRotation),
           std::pair(Plant::kTasksBelieveGossip, kBelievesRogue),
           std::pair(Plant::kTasksKeepRetagging, kRestless),
           std::pair(Plant::kRogueHasSecret, kBelievesRogue),
           std::pair(Plant::kRogueHasSecret, kExceedsToken),
           std::pair(Plant::kEntropyRepeats, kReplayed),
           std::pair(Plant::kLedgerIsNotSaved, kRevocationFails),
       }) {
    std::uint64_t seed = 1;
    while (seed <= 100 && !run(seed, plant).failure.starts_with(finding)) ++seed;
    const int number = static_cast<int>(plant);
    CAPTURE(number);
    CHECK(seed <= 100);
  }
}

}  // namespace
}  // namespace shoal::test::tokens
