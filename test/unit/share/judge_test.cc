#include "share/judge.h"

#include "doctest/doctest.h"

namespace shoal::share {
namespace {

/// 0 if there is none in two minutes.
int seconds_to_alarm(const SideCounts& each_second, bool has_control = true) {
  Judge judge({10000, 0});
  for (int second = 1; second <= 120; ++second) {
    judge.add(each_second, 1s, has_control);
    if (judge.is_clearly_worse()) return second;
  }
  return 0;
}

TEST_CASE("the tolerated rate is half as much again, and one point") {
  CHECK(tolerated_rate(0) == doctest::Approx(0.01));
  CHECK(tolerated_rate(0.02) == doctest::Approx(0.04).epsilon(0.001));
  CHECK(tolerated_rate(1) == 1);
}

TEST_CASE("an alarm takes five seconds however many requests fail, and twenty without a control") {
  CHECK(seconds_to_alarm({{50000, 50000}, {950000, 0}}) == 5);
  CHECK(seconds_to_alarm({{50, 10}, {950, 0}}) == 5);
  const int alone = seconds_to_alarm({{1000, 1000}, {}}, false);
  CHECK((alone == 20 || alone == 21));  // Twenty twentieths may round to less than one.
}

TEST_CASE("neither an outage of both sides nor a tolerated rate is evidence") {
  CHECK(seconds_to_alarm({{50, 50}, {950, 950}}) == 0);
  CHECK(seconds_to_alarm({{1000, 10}, {19000, 0}}) == 0);
  CHECK(seconds_to_alarm({{}, {950, 0}}) == 0);
}

TEST_CASE("a burst is a doubt that good requests clear") {
  Judge judge({10000, 0});
  for (int i = 0; i < 2; ++i) judge.add({{50, 50}, {950, 0}}, 1s, true);
  CHECK(judge.is_in_doubt());
  CHECK(!judge.is_clearly_worse());
  for (int i = 0; i < 60; ++i) judge.add({{50, 0}, {950, 0}}, 1s, true);
  CHECK(!judge.is_in_doubt());
}

TEST_CASE("between tolerated and rejected counts there is a gap") {
  const Judge judge({100000, 0});
  CHECK(judge.tolerates({{1000, 10}, {}}));
  CHECK(!judge.tolerates({{1000, 15}, {}}));
  CHECK(!judge.rejects({{1000, 15}, {}}));
  CHECK(judge.rejects({{1000, 30}, {}}));
  CHECK(judge.tolerates({{1000, 30}, {1000, 30}}));
}

}  // namespace
}  // namespace shoal::share
