#include "sidecar/policy/shared_outage.h"

#include <doctest/doctest.h>

#include <array>

namespace shoal::sidecar::shared_outage_test {

/// Models a backend with two servers. `chosen` gets all requests. `other` runs a different version, which is on standby
/// with 0% of the requests.
struct TwoVersions {
  TwoVersions() {
    REQUIRE(share::parse_rule("v=2 0%", rule) == "");
    servers.fill({.probe = Probe::kAccepts, .is_verified = true, .is_fresh = true, .weight = 100});
    chosen.position = Position::kServing;
    chosen.present_weight = 100;
    other.group.side = 0;
    REQUIRE_FALSE(switches_after(1h));
  }

  /// Advances the clock, and returns true if the sidecar then gives `other` a nonzero weight.
  bool switches_after(Duration time) {
    now += time;
    policy.outage = outage.update(now, policy, servers, asks_members);
    std::array<Decision, 2> out;
    share::WeightPlan plan;
    decide(policy, servers, out, plan);
    return out[1].weight > 0;
  }

  share::Rule rule;
  BackendPolicy policy{.rule = &rule};
  std::array<Candidate, 2> servers;
  Candidate& chosen = servers[0];
  Candidate& other = servers[1];
  SharedOutage outage;
  Instant now{};
  bool asks_members = true;
};

TEST_CASE_FIXTURE(TwoVersions, "A standby version replaces an unready one at once") {
  chosen.suspicion = Suspicion::kUnready;
  CHECK(switches_after(0s));
}

TEST_CASE_FIXTURE(TwoVersions, "A version that fails last or recovers first waits while the chosen one answers") {
  for (const bool is_onset : {true, false}) {
    CAPTURE(is_onset);
    policy.rolled_back = is_onset ? 1 : 0;
    chosen.suspicion = Suspicion::kUnready;
    if (!is_onset) {
      other.suspicion = Suspicion::kUnready;
      CHECK_FALSE(switches_after(0s));
      other.suspicion = Suspicion::kNone;
    }
    CHECK_FALSE(switches_after(1min));
    CHECK(outage.next_deadline(now) == now + 5s);
    CHECK_FALSE(switches_after(4s));
    chosen.health = Health::kUseless;
    CHECK(switches_after(0s));
    chosen.health = Health::kGood;
    CHECK(switches_after(1s));
    CHECK(outage.next_deadline(now) == kNever);
  }
}

TEST_CASE_FIXTURE(TwoVersions, "A standby member that answers late was cut off like the chosen one") {
  chosen.suspicion = Suspicion::kLost;
  other.is_fresh = false;
  SUBCASE("by gossip") {}
  SUBCASE("a key may take so long anyway") { asks_members = false; }
  CHECK_FALSE(switches_after(0s));
  other.is_fresh = true;
  CHECK(switches_after(3s) != asks_members);
  CHECK(switches_after(5s));
}

TEST_CASE_FIXTURE(TwoVersions, "A failure after everything has recovered is a new one") {
  for (const Suspicion suspicion : {Suspicion::kUnready, Suspicion::kNone}) {
    chosen.suspicion = other.suspicion = suspicion;
    CHECK_FALSE(switches_after(1s));
  }
  chosen.suspicion = Suspicion::kUnready;
  CHECK(switches_after(1s));
}

}  // namespace shoal::sidecar::shared_outage_test
