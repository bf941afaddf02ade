#include "task/page_trial.h"

#include <doctest/doctest.h>

#include <functional>

namespace shoal::task::page_trial_test {
namespace {

using Answer = PageTrial::Answer;
using Result = PageTrial::Result;
using Side = PageTrial::Side;
/// Returns a worker's answer at this time after the new worker has become ready.
using Worker = std::function<Answer(Duration)>;

Worker changes(Answer first, Duration at, Answer later) {
  return [=](Duration time) { return time < at ? first : later; };
}
Worker always(Answer answer) { return changes(answer, {}, answer); }

struct Outcome {
  Result result = Result::kPending;
  Duration after{};
};

Outcome play(const Worker& of_old, const Worker& of_new, bool does_old_run = true) {
  const Instant ready_at = Instant{} + 1s;
  PageTrial trial;
  trial.begin({}, 10s);
  Instant now{};
  for (; trial.result() == Result::kPending && now < ready_at + 5min; now += 100ms) {
    if (now == ready_at) trial.on_new_worker_ready(now, does_old_run);
    const Side side = trial.take_question(now);
    REQUIRE((now < ready_at ? side != Side::kNew : does_old_run || side != Side::kOld));
    if (side != Side::kNone) trial.on_answer(now, (side == Side::kOld ? of_old : of_new)(now - ready_at));
  }
  return {trial.result(), now - ready_at};
}

}  // namespace

TEST_CASE("a page that only the new worker fails rejects it after the probation's length, or later for 503") {
  for (const bool does_old_run : {true, false}) {
    const Outcome failing = play(always(Answer::kServed), always(Answer::kFailed), does_old_run);
    CHECK((failing.result == Result::kFailed && failing.after >= 10s && failing.after < 12s));
    const Outcome cold = play(always(Answer::kServed), always(Answer::kNotYet), does_old_run);
    CHECK((cold.result == Result::kFailed && cold.after >= 30s && cold.after < 32s));
  }
}

TEST_CASE("a cold worker passes as soon as it serves the page") {
  const Outcome outcome = play(always(Answer::kServed), changes(Answer::kFailed, 8s, Answer::kServed));
  CHECK((outcome.result == Result::kPassed && outcome.after < 9s));
  CHECK(play(always(Answer::kServed), changes(Answer::kNotYet, 25s, Answer::kServed)).result == Result::kPassed);
}

TEST_CASE("a failure that the old worker shares at any time rejects nobody") {
  for (Duration at = -1s; at <= 10s; at += 250ms) {
    CHECK(play(changes(Answer::kServed, at, Answer::kFailed), always(Answer::kFailed)).result == Result::kPassed);
  }
  CHECK(play(always(Answer::kNotYet), always(Answer::kFailed)).result == Result::kPassed);
  CHECK(play(always(Answer::kServed), always(Answer::kUnknown)).result == Result::kPassed);
}

}  // namespace shoal::task::page_trial_test
