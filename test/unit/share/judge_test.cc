#include "share/judge.h"

#include "doctest/doctest.h"

namespace shoal::share {
namespace {

/// Feeds a Judge the same request counts every second, and returns how many seconds it takes to find the new version
/// clearly worse. Returns 0 if that does not happen within two minutes.
int seconds_to_alarm(const SideCounts& each_second, bool has_control = true, const Limits& limits = {}) {
  Judge judge(rollout_criteria(limits), {10000, 0});
  for (int second = 1; second <= 120; ++second) {
    judge.add({.ended = each_second, .has_control = has_control});
    if (judge.clearly_worse({15s})) return second;
  }
  return 0;
}

TEST_CASE("the tolerated rate is half as much again, and one point") {
  CHECK(kErrorMargin.above(0) == doctest::Approx(0.01));
  CHECK(kErrorMargin.above(0.02) == doctest::Approx(0.04).epsilon(0.001));
  CHECK(kErrorMargin.above(1) == 1);
}

TEST_CASE("an alarm takes five seconds however many requests fail, and twenty without a control") {
  CHECK(seconds_to_alarm({{50000, 50000}, {950000, 0}}) == 5);
  CHECK(seconds_to_alarm({{50, 10}, {950, 0}}) == 5);
  const int alone = seconds_to_alarm({{1000, 1000}, {}}, false);
  CHECK((alone == 20 || alone == 21));
}

TEST_CASE("neither an outage of both sides nor a tolerated rate is evidence") {
  CHECK(seconds_to_alarm({{50, 50}, {950, 950}}) == 0);
  CHECK(seconds_to_alarm({{1000, 10}, {19000, 0}}) == 0);
  CHECK(seconds_to_alarm({{}, {950, 0}}) == 0);
}

TEST_CASE("a burst is a doubt that good requests clear") {
  Judge judge(rollout_criteria({}), {10000, 0});
  for (int i = 0; i < 2; ++i) judge.add({{{50, 50}, {950, 0}}});
  CHECK(judge.in_doubt());
  CHECK(!judge.clearly_worse({15s}));
  for (int i = 0; i < 60; ++i) judge.add({{{50, 0}, {950, 0}}});
  CHECK(!judge.in_doubt());
}

TEST_CASE("between tolerated and rejected counts there is a gap") {
  const auto after = [](const SideCounts& counts) {
    Judge judge(rollout_criteria({}), {100000, 0});
    judge.add({counts});
    return judge;
  };
  CHECK(!after({{1000, 10}, {}}).beyond_margin(Judge::Period::kStep));
  CHECK(after({{1000, 15}, {}}).beyond_margin(Judge::Period::kStep));
  CHECK(!after({{1000, 15}, {}}).rejected());
  CHECK(after({{1000, 30}, {}}).rejected());
  CHECK(!after({{1000, 30}, {1000, 30}}).beyond_margin(Judge::Period::kStep));
}

TEST_CASE("an outage of both sides does not speak for the new one, but mending the old one's errors does") {
  Judge judge(rollout_criteria({}), {});
  for (int i = 0; i < 100; ++i) judge.add({{{50, 50}, {950, 950}}});
  CHECK(judge.requests(Judge::Period::kStep) == 0);
  judge.add({{{50, 0}, {950, 950}}});
  CHECK(judge.requests(Judge::Period::kStep) == 50);
}

TEST_CASE("each limit can be tightened and turned off") {
  const auto with_4xx = [](std::uint64_t count) { return SideCounts{{.requests = 100, .status_4xx = count}, {900}}; };
  CHECK(seconds_to_alarm(with_4xx(100)) == 10);
  CHECK(seconds_to_alarm(with_4xx(100), true, {.rise_of_4xx = {}}) == 0);
  CHECK(seconds_to_alarm(with_4xx(8)) == 0);
  CHECK(seconds_to_alarm(with_4xx(8), true, {.rise_of_4xx = 200}) > 0);
  const SideCounts redirects{{.requests = 100, .status_3xx = 100}, {.requests = 900, .status_3xx = 200}};
  CHECK(seconds_to_alarm(redirects) == 10);
  CHECK(seconds_to_alarm(redirects, true, {.rise_of_3xx = {}}) == 0);
  const auto taking = [](std::uint64_t own_ms, std::uint64_t old_ms) {
    return SideCounts{{.requests = 10, .timed = 10, .time_ms = 10 * own_ms},
                      {.requests = 90, .timed = 90, .time_ms = 90 * old_ms}};
  };
  CHECK(seconds_to_alarm(taking(1100, 20)) == 15);
  CHECK(seconds_to_alarm(taking(3000, 20), true, {.slowdown = {}}) == 0);
  CHECK(seconds_to_alarm(taking(900, 20)) == 0);
  CHECK(seconds_to_alarm(taking(3000, 400)) == 0);
  CHECK(seconds_to_alarm(taking(60, 20), true, {.slowdown = 2, .slow_above = 50ms}) == 15);
}

}  // namespace
}  // namespace shoal::share
