#include "gossip/join_gate.h"

#include <doctest/doctest.h>

#include <array>

#include "gossip/seed_hint.h"

namespace shoal::gossip::join_gate_test {
namespace {

const Endpoint one = *Endpoint::parse("10.0.0.1:7946");
const Endpoint two = *Endpoint::parse("10.0.0.2:7946");
constexpr std::string_view kBadKey = "no installed gossip key decrypts the peer's messages";
constexpr Instant kStart = Instant{} + 1h;

admin::Blockers blockers_of(const JoinGate& gate) {
  admin::Blockers out;
  gate.add_blockers(out);
  return out;
}

JoinGate refused_by_one() {
  JoinGate gate(1);
  gate.on_resolved(0, std::array{one});
  gate.on_join(kStart, one, kBadKey);
  REQUIRE_FALSE(gate.is_open());
  return gate;
}

TEST_CASE("the first proxy passes when each of its seeds has been looked up in vain") {
  CHECK(JoinGate(0).is_open());
  JoinGate gate(2);
  gate.on_resolved(0, {});
  CHECK_FALSE(gate.is_open());
  gate.on_lookup_failed(1);
  CHECK(gate.is_open());
}

TEST_CASE("a stale address holds the gate until its first attempt has ended, and is no blocker") {
  using namespace seed_reason;
  for (const std::string_view reason : {kRefused, kTimedOut, kNoWay, kFailed}) {
    JoinGate gate(1);
    gate.on_resolved(0, std::array{one, two});
    gate.on_join(kStart, one, reason);
    gate.on_resolved(0, std::array{two, one});
    CHECK_FALSE(gate.is_open());
    CHECK(blockers_of(gate).empty());
    gate.on_join(kStart, two, reason);
    CHECK(gate.is_open());
  }
}

TEST_CASE("a seed that refuses is named once, with the reason and the fix") {
  JoinGate gate(2);
  gate.on_resolved(0, std::array{one});
  gate.on_resolved(1, std::array{one, two});
  gate.on_join(kStart, one, kBadKey);
  gate.on_join(kStart, two, seed_reason::kHungUp);
  const admin::Blockers blockers = blockers_of(gate);
  REQUIRE(blockers.size() == 2);
  CHECK(blockers[0].reason == "the seed 10.0.0.1:7946 is reachable but cannot be joined: " + std::string(kBadKey));
  CHECK(blockers[0].fix.find("gossip.key") != std::string::npos);
  CHECK(blockers[0].fails_ready);
  CHECK(blockers[1].fix.find("gossip.label") != std::string::npos);
}

TEST_CASE("beside a seed that refuses, a join is not enough, but a settled member is") {
  JoinGate gate(1);
  gate.on_resolved(0, std::array{one, two});
  gate.on_join(kStart, two, "");
  gate.on_join(kStart, one, kBadKey);
  gate.on_resolved(0, std::array{one});
  CHECK_FALSE(gate.is_open());
  gate.on_settled_member();
  CHECK(gate.is_open());
  CHECK(blockers_of(gate).empty());
}

TEST_CASE("a refusal ends when the seed is joined or leaves DNS, not when DNS fails") {
  JoinGate joined = refused_by_one();
  joined.on_join(kStart, one, "");
  CHECK(joined.is_open());
  JoinGate gone = refused_by_one();
  gone.on_lookup_failed(0);
  CHECK_FALSE(gone.is_open());
  gone.on_resolved(0, {});
  CHECK(gone.is_open());
}

TEST_CASE("a refusal outlasts a restart of the seed, but not its end") {
  JoinGate gate = refused_by_one();
  gate.on_join(kStart + JoinGate::kRestartTakes - 1ms, one, seed_reason::kRefused);
  CHECK_FALSE(gate.is_open());
  gate.on_join(kStart + JoinGate::kRestartTakes, one, seed_reason::kRefused);
  CHECK(gate.is_open());
}

TEST_CASE("an open gate stays open when a seed appears that refuses") {
  JoinGate gate(1);
  gate.on_resolved(0, {});
  gate.on_resolved(0, std::array{one});
  gate.on_join(kStart, one, kBadKey);
  CHECK(gate.is_open());
  CHECK(blockers_of(gate).empty());
}

TEST_CASE("a proxy that is its own seed waits for a running cluster to find it, but not for long") {
  JoinGate gate(1);
  gate.on_own_address(kStart);
  gate.on_resolved(0, {});
  CHECK(gate.next_deadline() == kStart + JoinGate::kFoundWithin);
  gate.on_own_address(kStart + 4s);
  gate.on_deadline(kStart + 4s);
  CHECK_FALSE(gate.is_open());
  SUBCASE("nobody comes") { gate.on_deadline(kStart + JoinGate::kFoundWithin); }
  SUBCASE("it is found") { gate.on_settled_member(); }
  CHECK(gate.is_open());
  CHECK(gate.next_deadline() == kNever);
}

}  // namespace
}  // namespace shoal::gossip::join_gate_test
