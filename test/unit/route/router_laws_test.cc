// Tests the laws of routes on random histories of starts, stops, reloads and deployments.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>

#include "history.h"

namespace shoal::route::router_laws_test {
namespace {

using history::History;
using history::Operation;

constexpr std::uint64_t kSeeds = 40;
constexpr int kOperations = 10;

}  // namespace

TEST_CASE("The routes do not depend on the proxy's restarts, or on the order in which it then hears from the tasks") {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    History calm(seed, false);
    History restarting(seed, true);
    for (int count = 0; count < kOperations; ++count) {
      calm.play();
      restarting.play();
      // A task that waits for a route in the first minute is admitted meanwhile, and leaves its protection behind.
      if (!calm.take_is_plain()) break;
      CAPTURE(restarting.story());
      REQUIRE(restarting.routes() == calm.routes());
    }
  }
}

TEST_CASE("A withdrawn claim leaves what was there, no stop passes a route on, and no worker loses its protection") {
  int withdrawals = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    History history(seed, seed % 2 == 0);
    for (int count = 0; count < kOperations; ++count) {
      const std::string routes = history.routes();
      const std::string owners = history.owners();
      const Operation operation = history.play();
      const bool is_plain = history.take_is_plain();
      CAPTURE(history.story());
      REQUIRE(history.leak() == "");
      REQUIRE(history.was_always_up_to_date());
      if (operation == Operation::kStop) REQUIRE(history.owners() == owners);
      if (!is_plain || (operation != Operation::kFailedReload && operation != Operation::kRollback)) continue;
      REQUIRE(history.routes() == routes);
      ++withdrawals;
    }
  }
  CHECK(withdrawals > 40);
}

}  // namespace shoal::route::router_laws_test
