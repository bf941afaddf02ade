#include "share/weights.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <vector>

#include "base/rng.h"

namespace shoal::share::weights_test {
namespace {

struct Task {
  Group group;
  std::uint16_t own = 100;
  std::uint16_t weight = 0;
};

struct Backend {
  Backend& add(int count, Side side, std::uint32_t zone = 0, std::uint16_t own = 100) {
    for (int i = 0; i < count; ++i) tasks.push_back({{side, zone == 1, zone}, own});
    return *this;
  }
  Backend& solve(std::string_view text, bool may_use_standby = true) {
    Rule rule;
    REQUIRE(parse_rule(text, rule) == "");
    plan.reset();
    for (const Task& task : tasks) plan.add(task.group, task.own);
    plan.solve(rule, may_use_standby);
    for (Task& task : tasks) task.weight = plan.weight(task.group, task.own);
    return *this;
  }
  template <typename Is>
  [[nodiscard]] double percent_of(const Is& is) const {
    double part = 0, all = 0;
    for (const Task& task : tasks) {
      all += task.weight;
      part += is(task) ? task.weight : 0;
    }
    return all == 0 ? 0 : 100 * part / all;
  }
  [[nodiscard]] double percent(Side side) const {
    return percent_of([side](const Task& task) { return task.group.side == side; });
  }
  [[nodiscard]] double local_percent() const {
    return percent_of([](const Task& task) { return task.group.is_local; });
  }

  std::vector<Task> tasks;
  WeightPlan plan;
};

TEST_CASE("A share holds within 0.15 points for any number of tasks, or is the least that weights can give") {
  for (const double wanted : {1.0, 5.0, 25.0, 50.0, 90.0}) {
    for (int canaries = 1; canaries <= 20; ++canaries) {
      for (int others = 1; others <= 40; ++others) {
        Backend backend;
        backend.add(canaries, 0).add(others, kOthers).solve("v=2 " + std::to_string(static_cast<int>(wanted)));
        const double least = 100.0 * canaries / (canaries + 256.0 * others);
        const double most = 100.0 * 256 * canaries / (256.0 * canaries + others);
        INFO(wanted, "% for ", canaries, " beside ", others);
        REQUIRE(std::abs(backend.percent(0) - std::clamp(wanted, least, most)) <= 0.15);
      }
    }
  }
}

TEST_CASE("A task is undecided only while a tag that it waits for could change its side") {
  const auto side = [](std::string_view text) {
    Rule rule;
    REQUIRE(parse_rule(text, rule) == "");
    return rule.side_of([](std::string_view name) -> std::string_view {
      if (name == kPendingTag) return "zone,version";
      return name == "zone" ? "a" : "";
    });
  };
  CHECK(side("version=2 0%") == kUndecided);
  CHECK(side("version=2 100%") == kUndecided);
  CHECK(side("zone=a 50% version=2 5%") == kUndecided);
  CHECK(side("zone=a 5% version=2 50%") == 0);
  CHECK(side("zone=b 5%") == kOthers);
  CHECK(side("ver=2 5%") == kOthers);
  CHECK(side("") == kOthers);
}

TEST_CASE("Undecided tasks step in after the others, and before those at 0%") {
  CHECK(Backend().add(1, kUndecided).add(1, kOthers).solve("v=2 0%").percent(kOthers) == 100);
  CHECK(Backend().add(1, kUndecided).add(1, kOthers).solve("v=2 100%").percent(kOthers) == 100);
  CHECK(Backend().add(1, kUndecided).add(1, 0).solve("v=2 0%").percent(kUndecided) == 100);
  CHECK(Backend().add(1, kUndecided).solve("v=2 0%", false).percent(kUndecided) == 0);
}

TEST_CASE("Tasks' own weights count within their side") {
  Backend backend;
  backend.add(1, 0, 0, 50).add(1, 0, 0, 150).add(1, kOthers, 0, 10).add(1, kOthers, 0, 20).solve("v=2 40%");
  CHECK(backend.percent(0) == doctest::Approx(40).epsilon(0.005));
  CHECK(backend.tasks[1].weight / 3.0 == doctest::Approx(backend.tasks[0].weight).epsilon(0.02));
  CHECK(backend.tasks[3].weight / 2.0 == doctest::Approx(backend.tasks[2].weight).epsilon(0.02));
}

TEST_CASE("A side that has everything keeps its own weights, and the rest stands by") {
  Backend backend;
  backend.add(1, 0, 0, 7).add(1, kOthers, 0, 30).solve("v=2 100%");
  CHECK(backend.tasks[0].weight == 7);
  CHECK(backend.tasks[1].weight == 0);
  backend.solve("v=2 0%");
  CHECK(backend.tasks[0].weight == 0);
  CHECK(backend.tasks[1].weight == 30);
}

TEST_CASE("What an empty side leaves goes to those with a share, then to the others, and last to those at 0%") {
  constexpr std::string_view kRule = "v=2 100% v=3 10% v=4 30% v=5 0%";
  CHECK(Backend().add(2, 1).add(2, 2).add(2, 3).add(2, kOthers).solve(kRule).percent(1) ==
        doctest::Approx(25).epsilon(0.01));
  CHECK(Backend().add(2, 3).add(2, kOthers).solve(kRule).percent(kOthers) == 100);
  CHECK(Backend().add(2, 3).solve(kRule).percent(3) == 100);
  CHECK(Backend().add(2, 3).solve(kRule, false).tasks[0].weight == 0);
}

TEST_CASE("A server that is down has the weight that it should have when it comes up") {
  Backend backend;
  backend.add(19, kOthers).solve("v=2 5% v=3 0%");
  CHECK(backend.plan.weight({.side = 0}, 100) == 100);
  CHECK(backend.plan.weight({.side = 1}, 100) == 0);
  CHECK(Backend().solve("v=2 0%").plan.weight({.side = 0}, 42) == 42);
}

TEST_CASE("Requests stay in the zone, spill over as its tasks go, and never all go to the last one") {
  const auto local = [](int count) {
    return Backend().add(count, kOthers, 1).add(4, kOthers, 2).add(4, kOthers, 3).solve("").local_percent();
  };
  CHECK(local(4) > 99);
  CHECK(local(4) < 100);
  CHECK(local(3) > 98);
  CHECK(local(2) == doctest::Approx(84).epsilon(0.01));
  CHECK(local(1) == doctest::Approx(46.7).epsilon(0.02));
  CHECK(Backend().add(1, kOthers, 1).add(1, kOthers, 2).solve("").local_percent() == 50);
  CHECK(Backend().add(3, kOthers, 2, 77).solve("").tasks[0].weight == 77);
}

TEST_CASE("Zones do not change the shares") {
  for (int canaries_here = 0; canaries_here <= 3; ++canaries_here) {
    Backend backend;
    backend.add(canaries_here, 0, 1).add(2, 0, 2).add(4, kOthers, 1).add(4, kOthers, 2).add(4, kOthers, 3);
    CHECK(std::abs(backend.solve("v=2 5%").percent(0) - 5) <= 0.15);
    CHECK(backend.local_percent() > 93);
  }
}

TEST_CASE("For any servers: weights are in range, somebody serves, and the order does not matter") {
  Rng rng(30);
  for (int round = 0; round < 500; ++round) {
    const std::uint64_t first = rng.below(3) == 0 ? 0 : rng.below(kWhole);
    const std::string rule =
        "a=1 " + amount_text(static_cast<std::uint32_t>(first)) + " b=1 " +
        amount_text(static_cast<std::uint32_t>(rng.below(2) == 0 ? kWhole : rng.below(kWhole - first)));
    Backend backend;
    for (std::uint64_t i = 0, kinds = 1 + rng.below(12); i < kinds; ++i) {
      const auto side = static_cast<Side>(rng.below(3));
      const auto zone = static_cast<std::uint32_t>(rng.below(12));
      const auto own = static_cast<std::uint16_t>(1 + rng.below(kWeightMax));
      backend.add(round % 100 == 0 ? 1000 : 1 + static_cast<int>(rng.below(3)), side == 2 ? kOthers : side, zone, own);
    }
    INFO("round ", round, ": ", rule);
    const std::vector<Task> before = backend.solve(rule).tasks;
    std::reverse(backend.tasks.begin(), backend.tasks.end());
    backend.solve(rule);
    const auto is_same = [](const Task& a, const Task& b) { return a.weight == b.weight && a.weight <= kWeightMax; };
    REQUIRE(std::equal(before.rbegin(), before.rend(), backend.tasks.begin(), is_same));
    REQUIRE(std::any_of(before.begin(), before.end(), [](const Task& task) { return task.weight > 0; }));
    if (first == 0 && backend.percent(0) < 100) REQUIRE(backend.percent(0) == 0);
  }
}

}  // namespace
}  // namespace shoal::share::weights_test
