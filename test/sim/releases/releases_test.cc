#include <algorithm>
#include <array>
#include <utility>

#include "doctest/doctest.h"
#include "sim/releases/cluster.h"
#include "support/seed_range.h"

namespace shoal::test::releases {
namespace {

Setup random_setup(Rng& rng) { return {static_cast<Overload>(rng.below(3)), rng.one_in(2), rng.one_in(2)}; }

/// Service runs at 5/8 of its capacity and goes through a series of releases, each with a random deployment strategy.
class Service {
 public:
  explicit Service(std::uint64_t seed)
      : rng_(seed),
        setup_(random_setup(rng_)),
        size_(4 + static_cast<std::uint32_t>(rng_.below(5))),
        cluster_(setup_, rng_.fork()) {
    start_all(serving_);
    cluster_.set_rate(rate());
    cluster_.pass(10s);
  }

  /// Performs eight releases. Returns the numbers of requests and of failures, not counting expected failures.
  Served run() {
    static constexpr std::array kWays = {&Service::good_canary,      &Service::bad_canary,
                                         &Service::plain_deployment, &Service::deployment_on_standby,
                                         &Service::scale_down,       &Service::switch_and_return};
    for (int release = 0; release < 8; ++release) {
      const std::size_t way = rng_.below(kWays.size());
      const std::string rule = cluster_.rule();
      INFO("release ", release, " way ", way, " under `", rule, "`, overload ", int(setup_.overload), " random ",
           setup_.has_random_arrivals, " size ", size_);
      const std::uint64_t failed_before = cluster_.served().failed - excused_;
      (this->*kWays[way])(++newest_);
      check_served_by(serving_, 3s);
      // A single release may fail at most two seconds' worth of requests.
      CHECK(cluster_.served().failed - excused_ - failed_before <= 2 * rate());
    }
    return {cluster_.served().requests, cluster_.served().failed - excused_};
  }

 private:
  [[nodiscard]] std::uint32_t rate() const { return size_ * 15 / 2; }
  void start_all(int version) {
    while (cluster_.tasks(version) < size_) cluster_.start(version);
  }
  void stop_all(int version) {
    while (cluster_.tasks(version) > 0) cluster_.stop(version);
  }
  void stage(int version) {
    cluster_.share(version, 0);
    start_all(version);
  }
  void maybe_restart_sidecar() {
    if (!rng_.one_in(8)) return;
    ++restarts_;
    cluster_.restart_sidecar();
    cluster_.pass(5s);
  }

  /// Runs for `time`, and returns the fraction of the requests that went to `version`.
  double share_of(int version, Duration time) {
    const std::uint64_t all = cluster_.served().requests;
    const std::uint64_t own = cluster_.served_by(version).requests;
    cluster_.pass(time);
    return static_cast<double>(cluster_.served_by(version).requests - own) /
           static_cast<double>(cluster_.served().requests - all);
  }
  void check_served_by(int version, Duration time) { CHECK(share_of(version, time) == 1); }

  /// Performs a rolling deployment as an orchestrator would, replacing one task at a time.
  void roll(int version) {
    const bool stops_first = rng_.one_in(3);
    const Duration pause = 1s + rng_.below(6s);
    for (const int old = std::exchange(serving_, version); cluster_.tasks(old) > 0; cluster_.pass(pause)) {
      maybe_restart_sidecar();
      if (!stops_first) cluster_.start(version);
      cluster_.pass(500ms);
      cluster_.stop(old);
      if (stops_first) cluster_.start(version);
    }
  }

  void good_canary(int version) {
    stage(version);
    CHECK(cluster_.rollout(version, false));
    stop_all(std::exchange(serving_, version));
  }

  void bad_canary(int version) {
    cluster_.share(version, 0);
    for (std::uint32_t i = 0; i < size_; ++i) cluster_.start(version).fail();
    CHECK(!cluster_.rollout(version, rng_.one_in(2)));
    const Served before = cluster_.served_by(version);
    // Sometimes deploy the next release while the bad version's tasks are still running.
    if (rng_.one_in(2)) rng_.one_in(2) ? plain_deployment(++newest_) : deployment_on_standby(++newest_);
    CHECK(cluster_.served_by(version).requests == before.requests);
    excused_ += before.failed;
    stop_all(version);
  }

  void plain_deployment(int version) {
    const int old = serving_;
    roll(version);
    cluster_.start(old);  // Simulate a host that missed the deployment and comes back with the old version.
    CHECK(share_of(old, 3s) < 1.3 / size_);
    cluster_.stop(old);
  }

  void deployment_on_standby(int version) {
    cluster_.share(version, 0);
    const int restarts = restarts_;
    const std::uint64_t failed = cluster_.served().failed;
    roll(version);
    // As the old version shrinks, the sidecar must let requests spill over to the new version despite its 0% share. A
    // restarted sidecar does not know how many tasks the old version had, so it may react late and requests may fail
    // (see "Limits of shares" in docs/reference/releases.md).
    if (restarts_ != restarts) excused_ += cluster_.served().failed - failed;
    cluster_.share(version, share::kWhole);
  }

  void scale_down(int version) {
    stage(version);
    cluster_.set_rate(10);
    while (cluster_.tasks(serving_) > 2) cluster_.stop(serving_);
    check_served_by(serving_, 20s);
    start_all(serving_);
    stop_all(version);
    cluster_.set_rate(rate());
  }

  /// Switches all traffic to a second and then a third version, while all three keep running. Then rolls the third
  /// back, and checks that the traffic returns to the second.
  void switch_and_return(int version) {
    for (const int next : {version, ++newest_}) {
      stage(next);
      cluster_.share(next, share::kWhole);
      check_served_by(next, 2s);
    }
    maybe_restart_sidecar();
    cluster_.share(newest_, 0);
    check_served_by(version, 2s);
    stop_all(newest_);
    stop_all(std::exchange(serving_, version));
  }

  Rng rng_;
  Setup setup_;
  std::uint32_t size_;
  Cluster cluster_;
  int serving_ = 1;
  int newest_ = 1;
  // Counts the expected failures, which come from deliberately bad versions or from a documented limitation.
  std::uint64_t excused_ = 0;
  int restarts_ = 0;
};

TEST_CASE("through release after release the right version serves, and under 1% of the requests fail") {
  const SeedRange seeds = seed_range(40);
  Served all;
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    CAPTURE(seed);
    const Served served = Service(seed).run();
    CHECK(100 * served.failed < served.requests);
    all = {all.requests + served.requests, all.failed + served.failed};
  }
  MESSAGE(all.failed, " of ", all.requests, " requests failed");
}

TEST_CASE("no standby server steps in for the retired servers that a new sidecar finds") { Service(328).run(); }

TEST_CASE("a staged version is not rolled back when a new sidecar ends an old share") { Service(208).run(); }

TEST_CASE("successors spill over when they are replaced in turn, before or after the share ends") {
  for (const std::uint64_t seed : {761, 1375, 1625, 1798}) {
    CAPTURE(seed);
    const Served served = Service(seed).run();
    CHECK(200 * served.failed < served.requests);
  }
}

TEST_CASE("a group spills over when its short queues are full, also after refusals have become usual") {
  const Served served = Service(423).run();
  CHECK(200 * served.failed < served.requests);
}

/// Returns how many requests fail when one of four servers is broken for two minutes. That server responds with 500 to
/// every request if `seed` is even, and to every third request if it is odd.
std::uint64_t failed_with_one_broken(const Setup& setup, std::uint32_t rate, std::uint64_t seed) {
  Cluster cluster(setup, Rng(seed));
  for (int i = 0; i < 3; ++i) cluster.start(1);
  Worker& last = cluster.start(1);
  cluster.set_rate(rate);
  cluster.pass(10s);
  last.fail(seed % 2 == 0 ? 1 : 3);
  cluster.pass(2min);
  return cluster.served().failed;
}

TEST_CASE("at any load, no more requests fail with ejection than without") {
  const SeedRange seeds = seed_range(40);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    Rng rng(seed);
    Setup setup = random_setup(rng);
    // Four servers can handle 48 requests/s, and three can handle 36. The rate is between 24 and 44, so taking out the
    // broken server overloads the others in some runs.
    const auto rate = static_cast<std::uint32_t>(24 + rng.below(21));
    setup.ejects = false;
    const std::uint64_t without = failed_with_one_broken(setup, rate, seed);
    setup.ejects = true;
    const std::uint64_t with = failed_with_one_broken(setup, rate, seed);
    INFO("seed ", seed, " rate ", rate, " overload ", int(setup.overload), " random ", setup.has_random_arrivals);
    // At low load, ejecting the broken server must halve the failures. At high load, the sidecar may lose one extra
    // second's worth of requests before it finds that the remaining servers are overloaded.
    CHECK(with <= (rate < 28 ? without / 2 : without + rate));
  }
}

}  // namespace
}  // namespace shoal::test::releases
