// Tests two gossip clusters that have no encryption key or label to separate them, and whose tasks reuse each other's
// addresses. Stale addresses survive in gossip, in serf's reconnect attempts and in snapshots. The clusters must never
// merge, and neither may end up split.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "sim/cluster.h"
#include "support/seed_range.h"

namespace shoal::test::two_clusters_test {
namespace {

constexpr std::uint32_t kClusters = 2;  // Node N is the seed node through which members join cluster N.
constexpr std::uint32_t kPool = 10;

struct Remembered {
  std::string name;
  swim::Destination at;
};

class TwoClusters final : public Observer {
 public:
  /// If `names_by_address` is true, a node's name is derived from its address, as when `node.name` is the host name.
  /// The same names then occur in both clusters.
  TwoClusters(std::uint64_t seed, bool names_by_address, bool has_ids)
      : cluster_({.seed = seed,
                  .nodes = kClusters + kPool,
                  .timing = swim::lan_timing(),
                  .adjust =
                      [has_ids](std::size_t, serf::NodeOptions& options) {
                        if (!has_ids) options.swim.id = swim::kNoId;
                      }}),
        rng_(mix64(seed)),
        names_by_address_(names_by_address),
        homes_(cluster_.size()),
        snapshots_(kClusters) {
    cluster_.keep_news = false;
    cluster_.network().loss_ppm = seed % 2 == 0 ? 20'000 : 0;
    cluster_.observe(*this);
    for (std::uint32_t node = 0; node < cluster_.size(); ++node) start(node, node % kClusters);
    cluster_.run_for(10s);
  }

  void churn(int steps) {
    for (int step = 0; step < steps && !cluster_.failed(); ++step) {
      const auto node = static_cast<std::uint32_t>(rng_.below(std::uint64_t{cluster_.size()}));
      if (rng_.one_in(8)) {
        disturb(node);
      } else {
        replace(node);
      }
      cluster_.run_for(rng_.below(Duration(rng_.one_in(6) ? 40s : 3s)));
    }
  }

  [[nodiscard]] bool becomes_whole() {
    cluster_.network().loss_ppm = 0;
    return cluster_.run_until_every(1s, 3min, [this] { return is_whole(); });
  }
  [[nodiscard]] const std::string& failure() const { return cluster_.failure(); }

  void on_member_event(Cluster& cluster, std::size_t node, serf::MemberEventKind /*kind*/,
                       std::string_view about) override {
    const serf::Member* const member = cluster.node(node).members().get(about);
    if (member == nullptr || wire::tag_value(member->meta(), "cluster") == std::to_string(homes_[node])) return;
    cluster.fail(cluster.life(node).name + " has the other cluster's " + std::string(about) + " as a member");
  }

 private:
  void start(std::uint32_t node, std::uint32_t home) {
    homes_[node] = home;
    const std::uint32_t number = names_by_address_ ? node : ++lives_;
    LifeOptions life{"node-" + std::to_string(number), node, {}, {{"cluster", std::to_string(home)}}};
    if (node != home) life.seeds = {home};
    cluster_.start(node, life);
  }

  /// Stops the node and starts a new node at its address. A seed node stays in its cluster, and any other node joins a
  /// random cluster. The new node may start with a stale snapshot of its cluster's members.
  void replace(std::uint32_t node) {
    take_snapshot(node);
    if (rng_.one_in(4)) {
      cluster_.leave(node);
      cluster_.run_for(2s);
    }
    cluster_.crash(node);
    cluster_.run_for(rng_.below(Duration(rng_.one_in(3) ? 8s : 300ms)));
    const std::uint32_t home = node < kClusters ? node : static_cast<std::uint32_t>(rng_.below(kClusters));
    start(node, home);
    for (const Remembered& known : rng_.one_in(2) ? snapshots_[home] : std::vector<Remembered>()) {
      cluster_.command(node, [&](serf::Node& core, Instant now, serf::Outbox& out) {
        if (known.at.address != Cluster::address(node)) core.rejoin(now, known.name, known.at, out);
      });
      cluster_.run_for(20ms);
    }
  }

  void take_snapshot(std::uint32_t node) {
    if (!rng_.one_in(3)) return;
    std::vector<Remembered>& snapshot = snapshots_[homes_[node]];
    snapshot.clear();
    const serf::Members& members = cluster_.node(node).members();
    for (const Slot slot : members.slots()) {
      snapshot.push_back({std::string(members[slot].name.view()), members[slot].destination()});
    }
  }

  /// Partitions or freezes the node for up to 60 s, so that it may be declared failed. Another node is replaced
  /// meanwhile.
  void disturb(std::uint32_t node) {
    const bool freezes = rng_.one_in(2);
    for (std::size_t other = 0; other < cluster_.size() && !freezes; ++other) {
      if (other != node) cluster_.cut(node, other);
    }
    if (freezes) cluster_.freeze(node);
    replace(kClusters + (node + 1) % kPool);
    cluster_.run_for(rng_.below(Duration(60s)));
    if (freezes) cluster_.thaw(node);
    cluster_.heal();
  }

  [[nodiscard]] bool is_whole() const {
    for (std::size_t viewer = 0; viewer < cluster_.size(); ++viewer) {
      const serf::Members& members = cluster_.node(viewer).members();
      std::size_t expected = 0;
      for (std::size_t other = 0; other < cluster_.size(); ++other) {
        if (homes_[other] != homes_[viewer]) continue;
        ++expected;
        const serf::Member* const member = members.get(cluster_.life(other).name);
        const swim::NodeId id = cluster_.node(other).swim().options().id;
        if (member == nullptr || member->status != serf::Status::kAlive || member->destination().id != id) return false;
      }
      if (members.count(serf::Status::kAlive) != expected) return false;
    }
    return true;
  }

  Cluster cluster_;
  Rng rng_;
  bool names_by_address_;
  std::uint32_t lives_ = 0;
  std::vector<std::uint32_t> homes_;                // Maps each node to the cluster that it belongs to.
  std::vector<std::vector<Remembered>> snapshots_;  // Holds the latest snapshot of each cluster's members.
};

TEST_CASE("two clusters with one pool of addresses never merge, and each stays whole") {
  for (const bool names_by_address : {false, true}) {
    const SeedRange seeds = seed_range(12);
    for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
      CAPTURE(names_by_address);
      CAPTURE(seed);
      TwoClusters network(seed, names_by_address, true);
      network.churn(60);
      CHECK(network.becomes_whole());
      CHECK_MESSAGE(network.failure().empty(), network.failure());
    }
  }
}

TEST_CASE("without ids the two clusters do merge") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    TwoClusters network(seed, false, false);
    network.churn(60);
    CHECK(network.failure().find("the other cluster's") != std::string::npos);
  }
}

}  // namespace
}  // namespace shoal::test::two_clusters_test
