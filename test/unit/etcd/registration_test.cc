#include "etcd/registration.h"

#include <optional>
#include <set>

#include "doctest/doctest.h"
#include "etcd/fields.h"
#include "etcd/lease_flags.h"
#include "support/etcd_store.h"

namespace shoal::etcd::registration_test {
namespace {

using test::EtcdCalls;
using test::EtcdStore;

constexpr std::string_view kKey = "/web/a";

/// Holds one task's Registration and its own connection to the fake etcd.
struct Task {
  Task(EtcdStore& store, Instant now, Duration ttl, std::uint64_t seed)
      : calls(store), registration({.key = std::string(kKey), .ttl = ttl}, calls, Rng(seed), now) {}

  /// Runs the registration until it is idle, without advancing the clock.
  void settle(Instant now) {
    for (int i = 0; i < 1000; ++i) {
      calls.run(now);
      if (registration.next_deadline() > now) return;
      registration.on_deadline(now);
    }
    FAIL("it never rests");
  }

  EtcdCalls calls;
  Registration registration;
};

/// Holds a fake etcd and one task. A test can create a second task with the same key in `other`.
struct World {
  explicit World(Duration ttl = 10s) : task(store, now, ttl, 1) {}

  void settle() {
    store.pass(now);
    task.settle(now);
    if (other) other->settle(now);
  }
  void pass(Duration time) {
    constexpr Duration kStep = 50ms;  // Small steps let the fake etcd expire leases on time.
    for (const Instant end = now + time; now < end;) {
      now = std::min(end, now + kStep);
      settle();
    }
  }
  void put(std::string_view value) {
    registration.put(now, value);
    settle();
  }
  std::string there() { return store.below("")[std::string(kKey)]; }
  bool says(std::string_view words) { return registration.trouble().find(words) != std::string_view::npos; }

  Instant now{};
  EtcdStore store;
  Task task;
  std::optional<Task> other;
  EtcdCalls& calls = task.calls;
  Registration& registration = task.registration;
};

}  // namespace

TEST_CASE("a key is there while its owner is, with the newest value") {
  World world;
  CHECK(world.registration.is_gone());
  world.put("1");
  CHECK(world.registration.is_there());
  CHECK_FALSE(world.registration.is_gone());
  CHECK(world.there() == "1");
  world.pass(60s);
  CHECK(world.registration.is_there());
  world.put("2");
  CHECK(world.there() == "2");
  CHECK(world.store.leases() == 1);
  CHECK(world.registration.trouble().empty());
  world.registration.remove(world.now);
  CHECK_FALSE(world.registration.is_gone());
  world.settle();
  CHECK(world.registration.is_gone());
  CHECK(world.store.below("").empty());
  CHECK(world.store.leases() == 0);
  CHECK(world.calls.open() == 0);
  CHECK(world.registration.next_deadline() == kNever);
}

TEST_CASE("a value that changes while the one before is on its way") {
  World world;
  world.calls.after_answer = [&world] {
    // At this point etcd has stored "1", but the call that put "1" has not finished yet.
    if (world.there() == "1") world.registration.put(world.now, "2");
  };
  world.put("1");
  CHECK(world.there() == "2");
  CHECK(world.registration.is_there());
}

TEST_CASE("an outage that is shorter than the lease goes unseen") {
  World world;
  world.put("1");
  world.pass(20s);
  world.calls.connect(false);
  world.pass(5s);
  CHECK(world.registration.is_there());
  CHECK_FALSE(world.registration.trouble().empty());
  world.calls.connect(true);
  world.pass(5s);
  CHECK(world.registration.is_there());
  CHECK(world.registration.trouble().empty());
  CHECK(world.calls.started(Method::kLeaseGrant) == 1);
  CHECK(world.there() == "1");
}

TEST_CASE("a lease that ended: a new one, and the key again") {
  World world;
  world.put("1");
  world.calls.connect(false);
  world.pass(30s);
  CHECK_FALSE(world.registration.is_there());
  CHECK(world.registration.is_out_of_reach());
  CHECK_FALSE(world.registration.is_gone());
  CHECK(world.store.below("").empty());
  world.put("2");
  world.calls.connect(true);
  world.pass(2s);
  CHECK_FALSE(world.registration.is_out_of_reach());
  CHECK(world.registration.is_there());
  CHECK(world.there() == "2");
  CHECK(world.registration.trouble().empty());
}

TEST_CASE("the flags of a key's successive leases never share an ID") {
  World world;
  world.put("1");
  std::set<std::int64_t> ids;
  for (int outage = 0; outage < 4; ++outage) {
    for (const Flag flag : {Flag::kLeaving, Flag::kUnready, Flag::kServing}) {
      CHECK(ids.insert(world.store.lease_of(kKey) ^ static_cast<std::int64_t>(flag)).second);
    }
    world.calls.connect(false);
    world.pass(30s);
    world.calls.connect(true);
    world.pass(5s);
    REQUIRE(world.registration.is_there());
  }
}

TEST_CASE("a lease may outlive our clock: a new leader gives it its full time once more") {
  World world;
  world.put("1");
  world.pass(5s);
  world.calls.connect(false);
  for (int i = 0; i < 12; ++i) {
    world.pass(1s);
    std::string alive;
    FieldWriter(alive).number(1, world.store.lease_of(kKey));
    static_cast<void>(world.store.answer(world.now, Method::kLeaseKeepAlive, as_bytes(alive)));
  }
  // The lease is alive, but the disconnected task must assume that it has expired.
  CHECK_FALSE(world.registration.is_there());
  world.calls.connect(true);
  world.pass(16s);
  CHECK(world.registration.is_there());
  CHECK(world.calls.started(Method::kLeaseGrant) == 1);
}

TEST_CASE("a lease that somebody revoked") {
  World world;
  world.put("1");
  std::string revoke;
  FieldWriter(revoke).number(1, world.store.lease_of(kKey));
  static_cast<void>(world.store.answer(world.now, Method::kLeaseRevoke, as_bytes(revoke)));
  SUBCASE("the next keep-alive tells it") { world.pass(5s); }
  SUBCASE("a new value tells it at once") { world.put("2"); }
  CHECK(world.registration.is_there());
  CHECK_FALSE(world.there().empty());
}

TEST_CASE("a member that says nothing is left before the lease ends") {
  World world;
  world.put("1");
  world.pass(10s);
  world.calls.freeze(true);
  world.pass(6s);
  CHECK(world.calls.endpoint_switches() == 1);
  CHECK(world.registration.is_there());
  world.pass(30s);
  CHECK(world.registration.is_there());
  CHECK(world.calls.endpoint_switches() == 1);
  CHECK(world.calls.started(Method::kLeaseGrant) == 1);
}

TEST_CASE("the key deleted or written over by hand is put again, which is told until all is well") {
  World world;
  world.put("1");
  SUBCASE("deleted") { world.store.remove(kKey); }
  SUBCASE("written over") { world.store.put(kKey, "x"); }
  SUBCASE("written over, under our lease") { world.store.put(kKey, "x", world.store.lease_of(kKey)); }
  bool was_said = false;
  for (int i = 0; i < 35; ++i) {
    world.pass(1s);
    was_said = was_said || world.says("by another client, and has been restored");
  }
  CHECK(was_said);
  CHECK(world.there() == "1");
  CHECK(world.store.lease_of(kKey) != 0);
  world.pass(40s);
  CHECK(world.registration.trouble().empty());
}

TEST_CASE("a key that goes under a living connection is there again at once") {
  World world;
  world.put("1");
  world.pass(20s);
  SUBCASE("deleted") { world.store.remove(kKey); }
  SUBCASE("with its lease, which a stale leader ended") {
    std::string revoke;
    FieldWriter(revoke).number(1, world.store.lease_of(kKey));
    static_cast<void>(world.store.answer(world.now, Method::kLeaseRevoke, as_bytes(revoke)));
  }
  const bool is_deleted = world.store.leases() == 1;
  world.settle();
  CHECK(world.there() == "1");
  CHECK(world.registration.is_there());
  CHECK(world.says("was deleted by another client") == is_deleted);
}

TEST_CASE("two registrars of one place do not fight, and the one that stays keeps it") {
  World world;
  world.put("1");
  world.other.emplace(world.store, world.now, 10s, 2);
  world.other->registration.put(world.now, "1");
  world.settle();
  const std::size_t before = world.calls.started(Method::kPut) + world.other->calls.started(Method::kPut);
  world.pass(60s);
  CHECK(world.calls.started(Method::kPut) + world.other->calls.started(Method::kPut) == before);
  CHECK(world.registration.is_there());
  world.other->registration.remove(world.now);
  world.settle();
  world.settle();
  CHECK(world.there() == "1");
}

TEST_CASE("a task that died and starts anew takes its key at once, and the old lease does not end that") {
  World world;
  world.store.put(kKey, "old", 0);
  world.other.emplace(world.store, world.now, 10s, 2);
  world.other->registration.put(world.now, "old");
  world.settle();
  world.other->calls.connect(false);
  world.put("new");
  CHECK(world.there() == "new");
  world.pass(60s);
  CHECK(world.there() == "new");
  CHECK(world.registration.trouble().empty());
}

TEST_CASE("who starts anew while etcd refuses takes the dead one's key all the same, later") {
  World world;
  world.other.emplace(world.store, world.now, 3600s, 2);
  world.other->registration.put(world.now, "old");
  world.settle();
  world.other->calls.connect(false);
  for (int i = 0; i < 30; ++i) {
    world.calls.refuse(Method::kPut, Code::kUnknown, "etcdserver: too many requests");
    world.put("new");
    world.pass(1s);
  }
  world.pass(20s);
  CHECK(world.there() == "new");
  CHECK(world.store.below(kKey).size() == 1);
}

TEST_CASE("a store restored from a snapshot has the key as it is now, soon") {
  World world;
  world.put("1");
  const EtcdStore snapshot = world.store;
  SUBCASE("with its lease") { world.put("2"); }
  SUBCASE("with a lease before the last") {
    world.calls.connect(false);
    world.pass(20s);
    world.put("2");
    world.calls.connect(true);
    world.pass(5s);
  }
  SUBCASE("from before its time") {
    world.registration.remove(world.now);
    world.settle();
    world.put("2");
  }
  world.pass(20s);
  world.calls.connect(false);
  world.store = snapshot;
  world.store.renew(world.now);
  world.calls.connect(true);
  world.pass(5s);
  CHECK(world.there() == "2");
  CHECK(world.registration.is_there());
  CHECK(world.store.below(kKey).size() == 1);
}

TEST_CASE("two tasks of one name that live: both are there, and the older one says so") {
  World world;
  world.put("1");
  world.other.emplace(world.store, world.now, 10s, 2);
  world.other->registration.put(world.now, "2");
  world.settle();
  int changes = 0;
  for (std::string last = world.there(); world.now < Instant{} + 300s; last = world.there()) {
    world.pass(1s);
    changes += world.there() != last;
  }
  CHECK(changes == 0);  // The two tasks do not keep overwriting each other's value.
  CHECK(world.there() == "2");
  const auto all = world.store.below(kKey);
  REQUIRE(all.size() == 2);
  CHECK(all.rbegin()->second == "1");
  CHECK(all.rbegin()->first.size() == 6);
  CHECK(world.registration.key() == std::string(kKey) + all.rbegin()->first);
  CHECK(world.registration.is_there());
  CHECK(world.says("belongs to another running task"));
  CHECK(world.other->registration.is_there());
  CHECK(world.other->registration.trouble().empty());
  world.registration.remove(world.now);
  world.settle();
  CHECK(world.store.below(kKey).size() == 1);
}

TEST_CASE("who was away for long finds its name taken, and does not take it back") {
  World world;
  world.put("1");
  world.calls.connect(false);
  world.pass(30s);
  world.other.emplace(world.store, world.now, 10s, 2);
  world.other->registration.put(world.now, "2");
  world.settle();
  world.calls.connect(true);
  world.pass(20s);
  CHECK(world.there() == "2");
  CHECK(world.registration.is_there());
  CHECK(world.store.below(kKey).size() == 2);
}

TEST_CASE("a removal goes on until the store has confirmed it") {
  World world;
  world.put("1");
  SUBCASE("out of reach") {
    world.calls.connect(false);
    world.registration.remove(world.now);
    world.pass(5s);
    CHECK_FALSE(world.registration.is_gone());
    CHECK(world.says("cannot be removed"));
    CHECK(world.there() == "1");
    world.calls.connect(true);
    world.pass(600ms);
  }
  SUBCASE("the lease has ended by itself") {
    world.calls.connect(false);
    world.registration.remove(world.now);
    world.pass(30s);
    CHECK_FALSE(world.registration.is_gone());
    world.calls.connect(true);
    world.pass(600ms);
  }
  SUBCASE("a value on its way") {
    world.registration.put(world.now, "2");
    world.registration.remove(world.now);
    world.settle();
  }
  CHECK(world.registration.is_gone());
  CHECK(world.store.below("").empty());
  CHECK(world.store.leases() == 0);
  CHECK(world.registration.next_deadline() == kNever);
}

TEST_CASE("removed before it was ever there") {
  World world;
  world.calls.connect(false);
  world.put("1");
  world.registration.remove(world.now);
  CHECK(world.registration.is_gone());
  world.calls.connect(true);
  world.pass(20s);
  CHECK(world.store.below("").empty());
}

TEST_CASE("put again after a removal, and while one is on its way") {
  World world;
  world.put("1");
  world.registration.remove(world.now);
  SUBCASE("after") { world.settle(); }
  SUBCASE("while") {}
  world.put("2");
  CHECK(world.registration.is_there());
  CHECK(world.there() == "2");
  world.pass(60s);
  CHECK(world.there() == "2");
  CHECK(world.store.leases() == 1);
}

TEST_CASE("what etcd refuses is told, with what to do, and not asked all the time") {
  World world;
  world.calls.refuse(Method::kPut, Code::kPermissionDenied, "etcdserver: permission denied");
  world.put("1");
  CHECK(world.says("/web/a cannot be registered: etcdserver: permission denied; grant etcd.user access"));
  for (int i = 0; i < 600; ++i) {
    world.calls.refuse(Method::kPut, Code::kPermissionDenied, "etcdserver: permission denied");
    world.pass(100ms);
  }
  CHECK(world.calls.started(Method::kPut) < 30);
  world.pass(8s);
  CHECK(world.registration.is_there());
  CHECK(world.registration.trouble().empty());
}

TEST_CASE("who may only write is registered all the same") {
  World world;
  world.put("1");
  for (int i = 0; i < 100; ++i) {
    world.calls.refuse(Method::kRange, Code::kPermissionDenied, "etcdserver: permission denied");
    world.pass(1s);
    CHECK(world.registration.is_there());
  }
  CHECK(world.registration.trouble().empty());
}

TEST_CASE("damaged answers: another member, and in the end all is well") {
  World world;
  for (int i = 0; i < 8; ++i) {
    world.calls.damage_next();
    world.put(std::to_string(i));
    world.pass(20s);
    CHECK(world.registration.is_there());
    CHECK(world.there() == std::to_string(i));
  }
  CHECK(world.calls.endpoint_switches() > 0);
}

TEST_CASE("the granted time counts, not the one asked for") {
  World world(1s);
  world.put("1");
  world.pass(60s);
  CHECK(world.registration.is_there());
  CHECK(world.calls.started(Method::kLeaseGrant) == 1);
}

TEST_CASE("no place for a call: it is tried again") {
  World world;
  world.calls.calls_max = 0;
  world.put("1");
  world.pass(1s);
  world.calls.calls_max = 2;
  world.pass(20s);
  CHECK(world.registration.is_there());
  world.pass(60s);
  CHECK(world.registration.is_there());
}

}  // namespace shoal::etcd::registration_test
