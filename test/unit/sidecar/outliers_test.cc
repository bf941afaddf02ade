#include "sidecar/policy/outliers.h"

#include <doctest/doctest.h>

namespace outliers_test {

using namespace shoal;
using namespace shoal::sidecar;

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
