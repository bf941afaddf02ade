#include "share/rollout.h"

#include "doctest/doctest.h"

namespace shoal::share {
namespace {

/// Simulates a rollout that gives the new version 5% and then 100% of the requests, in a cluster with one sidecar.
struct RolloutStage {
  using Phase = Rollout::Phase;
  using Reason = Rollout::Reason;

  void look() { rollout.on_snapshot(now, {is_replaced, is_applied, {sidecar}}); }

  /// Adds `new_side` to the new version's request counters every second. Stops when the rollout wants to change the
  /// traffic split, when it ends, or after `most`. Returns the elapsed time.
  Duration serve(const Counts& new_side, Duration most = 10min) {
    const Instant began = now;
    if (rollout.must_set_rule()) look();
    while (now - began < most && !rollout.must_set_rule() && rollout.phase() != Phase::kEnded) {
      now += 1s;
      sidecar.new_side.counts += new_side;
      sidecar.old_side.counts += old_side;
      look();
    }
    return now - began;
  }

  Instant now{};
  Rollout rollout{{{500, 10000}, 30s, 2min, 200}, now};
  SidecarSnapshot sidecar{"proxy", 1, {{}, 2, 2}, {{}, 4, 4, 0, 0, 9500}};
  Counts old_side{950, 0};
  bool is_applied = true;
  bool is_replaced = false;
};

TEST_CASE_FIXTURE(RolloutStage, "each step is held, from when all sidecars have its rule") {
  is_applied = false;
  serve({50, 0}, 40s);
  CHECK(rollout.reason() == Reason::kNotApplied);
  is_applied = true;
  CHECK(serve({50, 0}) == 31s);
  CHECK(rollout.amount() == kWhole);
  CHECK(rollout.passed_counts().new_side.requests == 71 * 50);
  CHECK(serve({50, 0}) == 30s);
  CHECK(rollout.phase() == Phase::kEnded);
  CHECK(rollout.reason() == Reason::kDone);
}

TEST_CASE_FIXTURE(RolloutStage, "unhealthy old tasks do not excuse errors while the other old ones answer") {
  sidecar.old_side.healthy = 1;
  sidecar.old_side.failing = 3;
  serve({50, 50}, 30s);
  CHECK(rollout.has_failed());
}

TEST_CASE_FIXTURE(RolloutStage, "an interruption rolls back if a fault awaits its verdict") {
  serve({50, 0}, 5s);
  rollout.on_interrupted();
  sidecar.new_side.counts.crashes = 1;
  serve({50, 0}, 2s);
  REQUIRE(!rollout.has_failed());
  rollout.on_interrupted();
  CHECK(rollout.amount() == 0);
}

TEST_CASE_FIXTURE(RolloutStage, "requests from before the step, or under another id, prove nothing") {
  sidecar.new_side.counts = {5000, 0};
  serve({1, 0}, 10s);
  sidecar.counting_id = 2;
  sidecar.new_side.counts = {9000, 0};
  CHECK(serve({1, 0}) == 140s);
  CHECK(rollout.reason() == Reason::kFewRequests);
  CHECK(rollout.amount() == 500);
}

TEST_CASE_FIXTURE(RolloutStage, "counters that start again after a pause are no hang") {
  sidecar.new_side.in_flight = 5;
  look();
  now += 15s;
  sidecar.counting_id = 2;
  look();
  CHECK(!rollout.has_failed());
}

TEST_CASE_FIXTURE(RolloutStage, "a rollback waits for the sidecars, but not for ever") {
  CHECK(serve({50, 25}) < 10s);
  CHECK(rollout.reason() == Reason::kWorse);
  CHECK(rollout.amount() == 0);
  is_applied = false;
  CHECK(serve({}) == 10s);
  CHECK(rollout.phase() == Phase::kEnded);
  CHECK(rollout.has_failed());
}

TEST_CASE_FIXTURE(RolloutStage, "a step with a burst of errors passes by a later stretch") {
  serve({50, 50}, 3s);
  CHECK(serve({50, 0}) == 57s);
  CHECK(rollout.amount() == kWhole);
}

TEST_CASE_FIXTURE(RolloutStage, "tasks that die, hang or are ejected are rolled back without an error") {
  serve({50, 0}, 2s);
  Reason expected = Reason::kNoHealthyTask;
  SUBCASE("die") { sidecar.new_side.healthy = 0; }
  SUBCASE("hang") {
    sidecar.new_side.in_flight = 3;
    expected = Reason::kHangs;
  }
  SUBCASE("crash") {
    sidecar.new_side.counts.crashes = 1;
    expected = Reason::kCrashes;
  }
  SUBCASE("are ejected") {
    sidecar.new_side.counts.ejections = 1;
    expected = Reason::kEjected;
  }
  CHECK(serve({}) <= 11s);
  CHECK(rollout.reason() == expected);
  CHECK(rollout.amount() == 0);
}

TEST_CASE_FIXTURE(RolloutStage, "an ejection does not shorten the time that errors wait for the old side") {
  serve({50, 0}, 10s);
  SUBCASE("errors alone") {}
  SUBCASE("errors and an ejection") { sidecar.new_side.counts.ejections = 1; }
  CHECK(serve({50, 50}) == 8s);
  CHECK(rollout.has_failed());
}

TEST_CASE_FIXTURE(RolloutStage, "neither a cold task's ejection nor crashes of both sides roll back") {
  serve({50, 0}, 2s);
  sidecar.new_side.counts += {.crashes = 2, .ejections = 2, .cold_ejections = 2};
  sidecar.old_side.counts.crashes = 4;
  serve({50, 0});
  CHECK(rollout.amount() == kWhole);
}

TEST_CASE_FIXTURE(RolloutStage, "requests that stay open count where the old side's do too, if they are answered") {
  std::uint64_t answers = 10;
  SUBCASE("answered") {}
  SUBCASE("both sides hang") { answers = 0; }
  sidecar.old_side.in_flight = 5000;
  old_side = {10, 0};
  for (int i = 0; i < 60 && rollout.step() == 0; ++i) {
    sidecar.new_side.in_flight += 10;
    serve({.timed = answers}, 1s);
  }
  CHECK(rollout.amount() == (answers > 0 ? kWhole : 500));
}

TEST_CASE_FIXTURE(RolloutStage, "a step passes only by a check that began after its hold") {
  rollout = Rollout({.steps = {500, kWhole}, .hold = 30s, .has_check = true}, now);
  serve({50, 0}, 9s);
  CHECK(!rollout.take_due_check(now));
  serve({50, 0}, 1s);
  REQUIRE(rollout.take_due_check(now));
  serve({50, 0}, 25s);
  CHECK(!rollout.take_due_check(now));
  rollout.on_check(now, true);
  serve({50, 0}, 1s);
  CHECK(rollout.reason() == Reason::kAwaitsCheck);
  REQUIRE(rollout.take_due_check(now));
  bool passes = true;
  SUBCASE("passes") {}
  SUBCASE("fails") { passes = false; }
  rollout.on_check(now, passes);
  look();
  // After the user's check command fails, the rollout waits 10 s before it rolls back. If the old tasks began to fail
  // in that time, the cause would be a shared outage and not the new version.
  if (!passes) CHECK(serve({50, 0}) == 10s);
  CHECK(rollout.amount() == (passes ? kWhole : 0));
}

TEST_CASE_FIXTURE(RolloutStage, "a trial that finds the old side failing too returns to 100% afterwards") {
  serve({50, 0});
  sidecar.old_side.possible = 0;
  old_side = {};
  CHECK(serve({1000, 1000}) <= 3s);
  CHECK(rollout.amount() == Rollout::kTrialAmount);
  sidecar.old_side.possible = 2500;
  old_side = {250, 250};
  CHECK(serve({750, 750}, 1min) == 1min);
  old_side = {250, 0};
  serve({750, 0});
  CHECK(rollout.amount() == kWhole);
  serve({1000, 0});
  CHECK(rollout.reason() == Reason::kDone);
}

TEST_CASE_FIXTURE(RolloutStage, "if both sides fail at 100%, the return to 75% decides") {
  serve({50, 0});
  old_side = {500, 500};
  CHECK(serve({500, 500}) <= 3s);
  REQUIRE(rollout.amount() == Rollout::kTrialAmount);
  SUBCASE("the failures end with it") {
    old_side = {250, 0};
    CHECK(serve({750, 0}) <= 3s);
    CHECK(rollout.reason() == Reason::kSwitch);
    CHECK(rollout.amount() == 0);
  }
  SUBCASE("the failures end later") {
    serve({500, 500}, 8s);
    old_side = {250, 0};
    serve({750, 0});
    REQUIRE(rollout.amount() == kWhole);
    serve({1000, 0});
    CHECK(rollout.reason() == Reason::kDone);
  }
  SUBCASE("the failures end later, but come back with 100%") {
    for (int round = 0; round < 2; ++round) {
      serve({500, 500}, 8s);
      old_side = {250, 0};
      serve({750, 0});
      old_side = {500, 500};
      if (round == 0) serve({500, 500});
    }
    CHECK(rollout.reason() == Reason::kSwitch);
  }
  SUBCASE("the failures outlast the timeout") {
    serve({500, 500});
    CHECK(rollout.phase() == Phase::kEnded);
    CHECK(rollout.amount() == Rollout::kTrialAmount);
  }
}

TEST_CASE_FIXTURE(RolloutStage, "a short outage long after the step to 100% counts against nobody") {
  serve({50, 0});
  serve({500, 0}, 10s);
  old_side = {500, 500};
  serve({500, 500});
  old_side = {250, 0};
  serve({750, 0});
  CHECK(rollout.amount() == kWhole);
}

TEST_CASE_FIXTURE(RolloutStage, "a timeout does not leave failing requests at 100%") {
  serve({50, 0});
  sidecar.old_side.healthy = 0;
  sidecar.old_side.failing = 4;
  old_side = {};
  serve({500, 500});
  serve({500, 500});
  CHECK(rollout.phase() == Phase::kEnded);
  CHECK(rollout.amount() == Rollout::kTrialAmount);
}

TEST_CASE_FIXTURE(RolloutStage, "an outage that outlasts the timeout leaves the share as it is") {
  serve({50, 0}, 2s);
  sidecar.new_side.healthy = 0;
  sidecar.old_side.failing = 4;
  sidecar.old_side.healthy = sidecar.old_side.held = 2;
  serve({});
  CHECK(rollout.phase() == Phase::kEnded);
  CHECK(rollout.reason() == Reason::kCommonOutage);
  CHECK(rollout.amount() == 500);
}

TEST_CASE_FIXTURE(RolloutStage, "a version that mends the old one passes") {
  sidecar.old_side.failing = sidecar.old_side.held = 4;
  old_side = {950, 950};
  CHECK(serve({50, 0}) == 30s);
  CHECK(rollout.amount() == kWhole);
}

TEST_CASE_FIXTURE(RolloutStage, "neither one broken old task nor old tasks that stop excuse the new ones") {
  serve({50, 0}, 5s);
  SUBCASE("one is unhealthy") { sidecar.old_side.failing = sidecar.old_side.held = 1; }
  SUBCASE("one fails its requests") { old_side = {900, 300}; }
  SUBCASE("three stop") { sidecar.old_side.tasks = sidecar.old_side.healthy = 1; }
  serve({50, 50});
  CHECK(rollout.amount() == 0);
}

TEST_CASE_FIXTURE(RolloutStage, "a rerun at 100% needs no requests") {
  rollout = Rollout({.steps = {kWhole}, .hold = 30s, .is_rerun = true}, now);
  CHECK(serve({}) == 30s);
  CHECK(rollout.reason() == Reason::kDone);
}

TEST_CASE_FIXTURE(RolloutStage, "somebody else's rule is left alone") {
  serve({50, 0}, 2s);
  is_replaced = true;
  serve({50, 50});
  CHECK(rollout.reason() == Reason::kReplaced);
  CHECK(!rollout.must_set_rule());
}

}  // namespace
}  // namespace shoal::share
