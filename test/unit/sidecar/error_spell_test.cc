#include "sidecar/policy/error_spell.h"

#include <doctest/doctest.h>

#include "base/rng.h"

namespace shoal::sidecar::error_spell_test {
namespace {

using Level = ErrorSpell::Level;

/// Feeds a spell with readings, of whose requests a given share fails at random.
struct Clients {
  ErrorSpell spell;
  Instant now = Instant{} + 1h;
  Rng rng{1};

  /// Returns the share of the readings after which the spell had the level.
  double share_at(Level level, int readings, Duration pause, std::uint64_t requests, std::uint64_t failing_of_10000) {
    int hits = 0;
    for (int i = 0; i < readings; ++i) {
      std::uint64_t failures = 0;
      for (std::uint64_t n = 0; n < requests; ++n)
        failures += rng.below(std::uint64_t{10000}) < failing_of_10000 ? 1U : 0U;
      spell.add(now += pause, requests - failures, failures);
      hits += spell.level(now + pause - 1ms) == level ? 1 : 0;
    }
    return static_cast<double>(hits) / readings;
  }
};

}  // namespace

TEST_CASE_FIXTURE(Clients, "The usual few errors of a busy service hardly ever make a spell") {
  CHECK(share_at(Level::kNone, 5000, 1s, 100, 2) > 0.999);
}

TEST_CASE_FIXTURE(Clients, "A spell lasts while 1% of the requests fail, and ends soon after they no longer do") {
  CHECK(share_at(Level::kSome, 5000, 1s, 100, 100) > 0.97);
  CHECK(share_at(Level::kNone, 100, 1s, 100, 0) > 0.9);
}

TEST_CASE_FIXTURE(Clients, "A quiet site stays down between its requests, and is well after a few successes") {
  CHECK(share_at(Level::kNone, 2, 20s, 1, 10000) == 1);
  CHECK(share_at(Level::kAll, 50, 20s, 1, 10000) == 1);
  share_at(Level::kNone, 2, 20s, 1, 0);
  CHECK(spell.level(now) == Level::kNone);
}

TEST_CASE_FIXTURE(Clients, "If half of a quiet site's requests fail, it is neither well nor down") {
  CHECK(share_at(Level::kSome, 2000, 20s, 1, 5000) > 0.95);
}

TEST_CASE_FIXTURE(Clients, "A total outage shows at once, even after a long spell of few errors") {
  share_at(Level::kSome, 1000, 1s, 100, 100);
  CHECK(share_at(Level::kAll, 10, 1s, 100, 10000) == 1);
}

TEST_CASE_FIXTURE(Clients, "A burst of errors fades, and is forgotten, if no further client comes") {
  spell.add(now, 0, 10);
  CHECK(spell.level(now + 10s) == Level::kAll);
  CHECK(spell.level(now + 25s) == Level::kSome);
  CHECK(spell.level(now + 5min) == Level::kNone);
  spell.add(now + 5min, 0, 1);
  CHECK(spell.level(now + 5min) == Level::kNone);
}

}  // namespace shoal::sidecar::error_spell_test
