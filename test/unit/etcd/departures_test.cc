// Tests draining a task through etcd. The task (ServiceKey) and the sidecars (Departures) signal each other with flags.
// A flag is an etcd lease with an ID that both sides can compute, and it is raised while that lease exists.
#include "etcd/departures.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "doctest/doctest.h"
#include "etcd/messages.h"
#include "etcd/service_key.h"
#include "support/etcd_store.h"

namespace shoal::etcd::departures_test {
namespace {

using Depart = ServiceKey::Depart;
using Reason = Departures::Reason;
using Rotation = Departures::Rotation;

struct Sidecar {
  explicit Sidecar(test::EtcdStore& store) : calls(store) {}
  void turn(Instant now) {
    departures.on_deadline(now);
    calls.run(now);
    departures.on_answers(now, {[this](std::string_view, Reason reason) { reasons.push_back(reason); },
                                [this](std::string_view) { return rotation; }});
  }

  test::EtcdCalls calls;
  Departures departures{calls, 20'000, Rng(2)};
  Rotation rotation = Rotation::kOut;
  std::vector<Reason> reasons;
};

/// Simulates one task, whose etcd key holds a plain IP:PORT, and two sidecars that see each change to the key
/// immediately.
struct Stage {
  Stage() { ready(); }
  void ready() {
    key.set_ready(now, IpAddress::v4(10, 1, 0, 5), 9001, 50);
    pass(100ms);
  }
  void pass(Duration time) {
    for (const Instant end = now + time; now < end; now += 10ms) {
      store.pass(now);
      if (now >= key.next_deadline()) key.on_deadline(now);
      calls.run(now);
      key.on_answers(now);
      const std::int64_t before = std::exchange(lease, store.lease_of("/web/a"));
      for (Sidecar& sidecar : sidecars) {
        if (lease != before && lease == 0) sidecar.departures.add(now, "a", before);
        if (lease != before && lease != 0) sidecar.departures.remove(now, "a");
        sidecar.turn(now);
      }
    }
  }
  /// Advances the clock until the task considers itself out of rotation, for at most a minute. Returns the time
  /// elapsed.
  Duration wait_until_out() {
    const Instant began = now;
    for (pass(10ms); !key.is_out_of_rotation(now) && now < began + 1min;) pass(10ms);
    return now - began;
  }

  Instant now = Instant{} + 1h;
  test::EtcdStore store;
  test::EtcdCalls calls{store};
  ServiceKey key{{"/web/a", 10s, false, {}, {IpAddress::v4(0, 0, 0, 0)}}, calls, Rng(1), now};
  std::array<Sidecar, 2> sidecars{Sidecar(store), Sidecar(store)};
  Sidecar& one = sidecars[0];
  std::int64_t lease = 0;
};

}  // namespace

TEST_CASE("a sidecar learns why a task has deleted its key") {
  const struct {
    void (*input)(ServiceKey&, Instant);
    std::vector<Reason> reasons;
  } rows[] = {
      {[](ServiceKey& k, Instant now) { k.set_unready(now); }, {Reason::kUnready}},
      {[](ServiceKey& k, Instant now) { k.set_held_out(now, true); }, {Reason::kLeaving}},
      {[](ServiceKey& k, Instant now) { k.depart(now, Depart::kForAWhile); }, {Reason::kLeaving}},
      {[](ServiceKey& k, Instant now) { k.depart(now, Depart::kForGood); }, {Reason::kLeaving}},
      {[](ServiceKey& k, Instant now) { k.depart(now, Depart::kAtOnce); }, {}},
  };
  for (const auto& row : rows) {
    Stage s;
    s.one.rotation = Rotation::kHeld;
    row.input(s.key, s.now);
    s.pass(20ms);
    CHECK(s.one.reasons == row.reasons);
  }
}

TEST_CASE("a key that somebody else deletes, or that expires, has no reason, and is asked about for 10 s") {
  Stage s;
  s.one.rotation = Rotation::kHeld;
  s.calls.connect(false);
  s.store.remove("/web/a");
  s.pass(11s);
  CHECK(s.one.reasons.empty());
  CHECK(s.one.calls.started(Method::kLeaseGrant) == 0);
  CHECK(s.one.departures.next_deadline() == kNever);
}

TEST_CASE("an unready task that is held stays so through a renewal, and leaves when it stops, however late") {
  Stage s;
  s.one.rotation = Rotation::kHeld;
  s.key.set_unready(s.now);
  CHECK(s.wait_until_out() < 1100ms);
  s.key.depart(s.now, Depart::kForAWhile);
  s.pass(5min);
  CHECK(s.one.reasons == std::vector{Reason::kUnready});
  s.key.depart(s.now, Depart::kForGood);
  s.pass(3s);
  CHECK(s.one.reasons == std::vector{Reason::kUnready, Reason::kLeaving});
  CHECK_FALSE(s.key.is_out_of_rotation(s.now));
  s.one.rotation = Rotation::kOut;
  CHECK(s.wait_until_out() < 1500ms);
}

TEST_CASE("a task waits for the slowest sidecar, and leaves no lease behind") {
  Stage s;
  for (Sidecar& sidecar : s.sidecars) sidecar.rotation = Rotation::kLeaving;
  s.key.depart(s.now, Depart::kForGood);
  for (Sidecar& sidecar : s.sidecars) {
    for (int i = 0; i < 30; ++i) {
      s.pass(100ms);
      REQUIRE_FALSE(s.key.is_out_of_rotation(s.now));
    }
    sidecar.rotation = Rotation::kOut;
  }
  CHECK(s.wait_until_out() < 1500ms);
  s.key.leave(s.now);
  CHECK_FALSE(s.key.may_exit(s.now));
  s.pass(10ms);
  CHECK(s.key.may_exit(s.now));
  CHECK(s.store.leases() == 0);
}

TEST_CASE("how long a task waits for a sidecar that never changes its mind") {
  const struct {
    Rotation rotation;
    Duration least, most;
  } rows[] = {{Rotation::kOut, 1s, 1100ms}, {Rotation::kUnseen, 3500ms, 4500ms}, {Rotation::kLeaving, 8s, 9500ms}};
  for (const auto& row : rows) {
    Stage s;
    s.one.rotation = row.rotation;
    s.key.depart(s.now, Depart::kForGood);
    const Duration waited = s.wait_until_out();
    CHECK((waited >= row.least && waited <= row.most));
    s.pass(3s);
    CHECK(s.one.departures.next_deadline() == kNever);
  }
}

TEST_CASE("a task that returns lowers its flag, and the sidecars theirs") {
  Stage s;
  s.one.rotation = Rotation::kLeaving;
  s.key.depart(s.now, Depart::kForAWhile);
  s.pass(500ms);
  CHECK(s.store.leases() == 2);
  s.ready();
  CHECK(s.store.leases() == 1);
  CHECK(s.store.lease_of("/web/a") != 0);
}

TEST_CASE("a flag that etcd refuses comes with a retry, and delays neither the key's removal nor the exit") {
  Stage s;
  s.one.rotation = Rotation::kHeld;
  s.calls.refuse(Method::kLeaseGrant, Code::kResourceExhausted, "etcdserver: mvcc: database space exceeded");
  s.key.depart(s.now, Depart::kForGood);
  s.pass(20ms);
  CHECK(s.lease == 0);
  CHECK(s.one.reasons.empty());
  s.pass(700ms);
  CHECK(s.one.reasons == std::vector{Reason::kLeaving});
  s.calls.freeze(true);
  s.key.leave(s.now);
  s.pass(300ms);
  CHECK(s.key.may_exit(s.now));
}

TEST_CASE("the IDs of the flags are those that other releases read") {
  Stage s;
  const std::int64_t lease = s.lease;
  s.one.rotation = Rotation::kLeaving;
  const auto exists = [&](std::int64_t mask) {
    const std::string request = encode(LeaseGrantRequest{.ttl = 2, .id = lease ^ mask});
    return test::EtcdStore(s.store).answer(s.now, Method::kLeaseGrant, as_bytes(request)).code != Code::kOk;
  };
  s.key.set_unready(s.now);
  s.pass(100ms);
  CHECK((exists(0x5348000000000002) && exists(0x5348000000000003) && !exists(0x5348000000000001)));
  s.key.depart(s.now, Depart::kForGood);
  s.pass(100ms);
  CHECK((exists(0x5348000000000001) && !exists(0x5348000000000002)));
}

TEST_CASE("ten thousand keys that are lost at once cost two calls each, a few at a time") {
  Stage s;
  s.one.rotation = Rotation::kHeld;
  for (int i = 1; i <= 10'000; ++i) s.one.departures.add(s.now, std::to_string(i), i);
  CHECK(s.one.calls.open() == Departures::kCallsMax);
  for (int i = 0; i < 5'000; ++i) s.one.turn(s.now);
  s.pass(10s);
  CHECK(s.one.calls.started(Method::kLeaseTimeToLive) == 20'000);
}

}  // namespace shoal::etcd::departures_test
