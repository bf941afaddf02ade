#include "share/rollout.h"

#include "doctest/doctest.h"

namespace shoal::share {
namespace {

/// A rollout of 5% and 100%, and its one sidecar.
struct RolloutStage {
  using Phase = Rollout::Phase;
  using Reason = Rollout::Reason;

  void look() { rollout.on_look(now, {is_replaced, is_applied, {sidecar}}); }

  /// Until the rule has to change, or for that long. Returns the time that has passed.
  Duration serve(const Counts& new_side, Duration most = 10min) {
    const Instant began = now;
    if (rollout.must_set_rule()) look();
    while (now - began < most && !rollout.must_set_rule() && rollout.phase() != Phase::kEnded) {
      now += 1s;
      sidecar.counts += {new_side, {950, 0}};
      look();
    }
    return now - began;
  }

  Instant now{};
  Rollout rollout{{{{500, "5%"}, {10000, "100%"}}, "0%", 30s, 2min, 200, {}}, now};
  SidecarLook sidecar{"proxy", 1, {}, 0, 2, 4, 2, 0, 0, 9500};
  bool is_applied = true;
  bool is_replaced = false;
};

TEST_CASE_FIXTURE(RolloutStage, "each step is held, from when all sidecars have its rule") {
  is_applied = false;
  serve({50, 0}, 40s);
  CHECK(rollout.reason() == Reason::kNotApplied);
  is_applied = true;
  CHECK(serve({50, 0}) == 31s);
  CHECK(rollout.rule() == "100%");
  CHECK(rollout.passed_counts().new_side.requests == 71 * 50);
  CHECK(serve({50, 0}) == 30s);
  CHECK(rollout.phase() == Phase::kEnded);
  CHECK(rollout.reason() == Reason::kDone);
}

TEST_CASE_FIXTURE(RolloutStage, "requests from before the step, or under another id, prove nothing") {
  sidecar.counts.new_side = {5000, 0};
  serve({1, 0}, 10s);
  sidecar.counting_id = 2;
  sidecar.counts.new_side = {9000, 0};
  CHECK(serve({1, 0}) == 140s);
  CHECK(rollout.reason() == Reason::kFewRequests);
  CHECK(rollout.rule() == "5%");
}

TEST_CASE_FIXTURE(RolloutStage, "a rollback waits for the sidecars, but not for ever") {
  CHECK(serve({50, 25}) < 10s);
  CHECK(rollout.reason() == Reason::kErrors);
  CHECK(rollout.rule() == "0%");
  is_applied = false;
  CHECK(serve({}) == 10s);
  CHECK(rollout.phase() == Phase::kEnded);
  CHECK(rollout.has_failed());
}

TEST_CASE_FIXTURE(RolloutStage, "a step with a burst of errors passes by a later stretch") {
  serve({50, 50}, 3s);
  CHECK(serve({50, 0}) == 57s);
  CHECK(rollout.rule() == "100%");
}

TEST_CASE_FIXTURE(RolloutStage, "tasks that die, hang or are ejected are rolled back without an error") {
  serve({50, 0}, 2s);
  Reason expected = Reason::kNoHealthyTask;
  SUBCASE("die") { sidecar.new_healthy = 0; }
  SUBCASE("hang") {
    sidecar.new_unanswered = 3;
    expected = Reason::kHangs;
  }
  SUBCASE("are ejected") {
    sidecar.new_ejections = 1;
    expected = Reason::kEjected;
  }
  CHECK(serve({}) <= 11s);
  CHECK(rollout.reason() == expected);
  CHECK(rollout.rule() == "0%");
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
