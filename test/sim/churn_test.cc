// Tests gossip with hundreds of short-lived tasks, some of which are killed. Many leave messages are lost because they
// are sent to dead members. The remaining members must still find out that every task has ended.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "sim/cluster.h"

namespace shoal::test::churn_test {
namespace {

constexpr std::size_t kStaying = 3;
constexpr std::size_t kAtOnce = 16;
constexpr int kTasks = 300;

/// Runs kTasks short-lived tasks, which have unique names but reuse addresses. About one task in five is killed, and
/// the others get 2 s to leave gracefully.
void churn(Cluster& cluster) {
  Rng rng(cluster.seed());
  std::vector<Instant> ends(cluster.size());
  int begun = 0;
  for (bool any = true; any; cluster.run_for(20ms)) {
    any = begun < kTasks;
    for (std::size_t node = kStaying; node < cluster.size(); ++node) {
      any = any || cluster.started(node);
      if (!cluster.started(node)) {
        if (begun == kTasks) continue;
        cluster.start(node, LifeOptions{"task-" + std::to_string(begun++), static_cast<std::uint32_t>(node), {0}, {}});
        ends[node] = cluster.now() + 150ms + rng.below(Duration(300ms));
      } else if (cluster.life(node).leave_asked != kNever) {
        if (cluster.life(node).left || cluster.now() >= ends[node] + 2s) cluster.crash(node);
      } else if (cluster.now() >= ends[node]) {
        rng.one_in(5) ? cluster.crash(node) : cluster.leave(node);
      }
    }
  }
}

TEST_CASE("within 100 s of a churn of 300 tasks nobody who has ended is alive or leaving") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.seed = seed, .nodes = kStaying + kAtOnce, .timing = swim::lan_timing(), .members_max = 512});
    cluster.keep_news = false;
    for (std::size_t node = 0; node < kStaying; ++node) cluster.start(node, 0);
    cluster.run_for(3s);
    churn(cluster);
    cluster.run_for(100s);
    for (std::size_t node = 0; node < kStaying; ++node) {
      CHECK(cluster.node(node).members().count(serf::Status::kAlive) == kStaying);
      CHECK(cluster.node(node).members().count(serf::Status::kLeaving) == 0);
      CHECK(cluster.all_see(node, serf::Status::kAlive));
    }
  }
}

}  // namespace
}  // namespace shoal::test::churn_test
