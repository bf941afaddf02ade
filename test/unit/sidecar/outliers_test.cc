#include "sidecar/policy/outliers.h"

#include <doctest/doctest.h>

#include <cmath>

namespace outliers_test {

using namespace shoal;
using namespace shoal::sidecar;

TEST_CASE("The likelihood ratio is that of the textbook") {
  CHECK(log_likelihood_ratio({5, 5}, {15, 0}) == doctest::Approx(5 * std::log(4.0) + 15 * std::log(4.0 / 3)));
  CHECK(log_likelihood_ratio({1e6, 1e4}, {3e8, 3e6}) == doctest::Approx(0).epsilon(1e-3));
  CHECK(log_likelihood_ratio({5, 5}, {}) == doctest::Approx(0));
}

TEST_CASE("Pauses double up to a limit, with jitter, and shrink while the server serves") {
  Rng rng(1);
  Ejection ejection;
  Instant now = Instant{} + 1h;
  const auto check_pause = [&](Duration least) {
    ejection.begin(now, rng);
    CHECK(ejection.until() > now + least);
    CHECK(ejection.until() < now + least + least / 4);
    ejection.end(now = ejection.until());
    CHECK(ejection.is_on_trial(now));
  };
  for (const int seconds : {10, 20, 40, 80, 160, 300, 300}) check_pause(seconds * 1s);
  now += 4min;
  check_pause(40s);
  now += 1h;
  check_pause(10s);
}

}  // namespace outliers_test
