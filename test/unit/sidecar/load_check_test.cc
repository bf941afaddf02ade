#include "sidecar/file/load_check.h"

#include <doctest/doctest.h>

#include <string>

namespace shoal::sidecar::load_check_test {
namespace {

ServerDigest first(int count) {
  ServerDigest out;
  for (int i = 0; i < count; ++i) out.add("web", std::to_string(i));
  return out;
}

TEST_CASE("A HAProxy that is always a step behind its file is not stuck") {
  LoadCheck check;
  for (int i = 0; i < 60; ++i) {
    check.observe(Instant{} + i * 1s, first(i / 2 + 1), first(i / 2), 0);
    CHECK(!check.is_stuck());
  }
}

TEST_CASE("A HAProxy whose servers stay is stuck after 15 s, however often the file changes") {
  LoadCheck check;
  check.observe(Instant{}, first(1), first(1), 3);
  for (int i = 0; i <= 15; ++i) {
    check.observe(Instant{} + 100s + i * 1s, first(i + 2), first(1), 3);
    CHECK(check.is_stuck() == (i == 15));
  }
  CHECK(!check.was_reloaded());
  check.observe(Instant{} + 120s, first(9), first(1), 4);
  CHECK(check.was_reloaded());
  check.observe(Instant{} + 121s, first(1), first(1), 4);
  CHECK(!check.is_stuck());
}

}  // namespace
}  // namespace shoal::sidecar::load_check_test
