// Tests how long requests wait for a backend's chosen version before another version stands in.
#include "sidecar/policy/pause.h"

#include <doctest/doctest.h>

namespace pause_test {

using namespace shoal;
using namespace shoal::sidecar;

constexpr PauseServers kServing{.chosen_serves = true, .chosen_can_serve = true, .has_standby = true};
constexpr PauseServers kAway{.has_standby = true};

struct Backend {
  /// Returns how long the requests wait under these conditions, up to `most`.
  Duration waits(const PauseServers& servers, const PauseSigns& signs, Duration most = 1min) {
    const Instant begun = now;
    while (now - begun < most && pause.update(now, servers, signs, hold)) now += 100ms;
    return now - begun;
  }
  Backend& serving() {
    CHECK(waits(kServing, {}) == 0s);
    return *this;
  }

  Pause pause;
  Instant now = Instant{} + 1h;
  Duration hold = Pause::kLongestHold;
};

TEST_CASE("pause: a crash makes nobody wait, even if a task is starting") {
  Backend backend;
  CHECK(backend.serving().waits(kAway, {.starting_since = backend.now}) == 0s);
}

TEST_CASE("pause: the wait ends well before the hold does, and does not begin again") {
  for (const Duration hold : {0s, 5s, 30s}) {
    Backend backend{.hold = hold};
    CHECK(backend.serving().waits(kAway, {.is_returning = true}) == hold * 4 / 5);
    CHECK(backend.waits(kAway, {.is_stopping = true}) == 0s);
    CHECK(backend.serving().waits(kAway, {.is_returning = true}) == hold * 4 / 5);
  }
}

TEST_CASE("pause: after a stop, a rolled-back version waits longer than one on standby") {
  for (const PauseServers& servers : {kAway, PauseServers{.has_rolled_back = true}}) {
    Backend backend;
    CHECK(backend.serving().waits(servers, {.is_stopping = true}, 100ms) == 100ms);
    CHECK(backend.waits(servers, {}) == (servers.has_standby ? 3900ms : 9900ms));
  }
}

TEST_CASE("pause: a failed start ends the wait") {
  Backend backend;
  CHECK(backend.waits(kAway, {.starting_since = backend.now}, 2s) == 2s);
  CHECK(backend.waits(kAway, {.is_failing = true}) < 1s);
}

TEST_CASE("pause: the time in which a draining task still serves does not count") {
  Backend backend;
  CHECK(backend.serving().waits(kAway, {.is_returning = true}, 1s) == 1s);
  CHECK(backend.serving().waits(kAway, {.serves_unready = true, .is_unexplained = true}, 20s) == 20s);
  CHECK(backend.waits(kAway, {.is_returning = true}) > 23s);
  CHECK(backend.serving().waits(kAway, {.is_returning = true}, 1s) == 1s);
  backend.now += 10s;
  CHECK(backend.serving().waits(kAway, {.serves_unready = true, .is_unexplained = true}) < 1s);
}

}  // namespace pause_test
