// Tests when a query waits only briefly for a sidecar that has not answered an earlier one.
#include "announce/silent_sidecars.h"

#include <doctest/doctest.h>

namespace shoal::announce::silent_sidecars_test {

TEST_CASE("a silent sidecar is passed over until it responds, or for a while") {
  const Instant now = Instant{} + 1h;
  SilentSidecars silent(true);
  silent.on_timeout(now, "a");
  CHECK(silent.is_passed_over(now, "a"));
  CHECK(!silent.is_passed_over(now, "b"));
  CHECK(!silent.is_passed_over(now + SilentSidecars::kRememberedFor, "a"));
  silent.forget("a");
  CHECK(!silent.is_passed_over(now, "a"));
}

TEST_CASE("a silent sidecar keeps its full timeout unless another one responds") {
  const Instant now = Instant{} + 1h;
  SilentSidecars silent(false);
  silent.on_response(now, "a");
  silent.on_timeout(now, "a");
  CHECK(!silent.is_passed_over(now, "a"));
  silent.on_response(now, "b");
  CHECK(silent.is_passed_over(now, "a"));
}

}  // namespace shoal::announce::silent_sidecars_test
