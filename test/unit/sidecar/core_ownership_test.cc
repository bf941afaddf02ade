// Tests that the sidecar stops sending requests to a task's address when another program may have taken it over.
#include <doctest/doctest.h>

#include <string>

#include "harness.h"

namespace shoal::sidecar::core_ownership_test {
namespace {

// These are HAProxy's check status codes L4OK, L4TOUT and L7STS.
constexpr int kConnected = 6, kTimedOut = 7, kBadStatus = 17;

/// Sets up a sidecar with one `shoal task`, named `a`, at 10.0.0.1. It is the only server of its backend. By default,
/// the sidecar's test connections succeed at every address.
struct Stage : Harness {
  explicit Stage(const Options& options = default_options()) : Harness(options) {
    haproxy().add_backend("other");
    leaving_result = ConnectResult::kConnected;
    task("a", 1);
    announce("a", word(1, 1));
    run(20ms);
    REQUIRE(serves());
  }
  Registry& registry() { return core->registry(); }
  void task(std::string_view node, int last, std::uint16_t gossip_port = 7947,
            MemberStatus status = MemberStatus::kAlive) {
    const std::uint32_t first = registry().on_member(now, node, host(last), status);
    registry()[first].peer.is_shoal = registry()[first].peer.is_task = true;
    registry().set_gossip_address(now, first, {host(last), gossip_port});
    member(node, last, status);
  }
  void answer(std::string_view node, std::uint64_t start = 1, std::uint16_t bound_port = 0) {
    announce::Announcement said = word(start, 0, 0);
    said.bound_port = bound_port;
    said.backends = 1;
    said.worker = worker;
    registry().on_answer(now, registry().find(node), said, now);
    act();
    run(20ms);
  }
  void act() { wish("nobody", announce::Wish::kNone); }
  test::FakeHaproxy::Server& server() { return *haproxy().find("shoal", "shoal-a-1"); }
  bool serves() {
    const auto* const shown = haproxy().find("shoal", "shoal-a-1");
    return shown != nullptr && test::FakeHaproxy::serves(*shown);
  }
  void check(int status) {
    server().check_status = status;
    server().check_down = status != kConnected;
    server().unchanged_sec = 0;
  }
  /// Advances the clock, and also the "seconds since the last state change" that HAProxy reports for task a's server.
  void pass(int seconds) {
    for (; seconds > 0; --seconds) {
      ++server().unchanged_sec;
      run(1s);
    }
  }
  bool is_asked() {
    std::uint32_t first = 0;
    return registry().endpoints().take_asked(first);
  }

  // answer() reports this value, which says whether the task started its worker or attached to a running server.
  announce::WorkerKind worker = announce::WorkerKind::kUnknown;
};

KeyFact leased_key(std::string_view name, std::string_view backend) {
  KeyFact said;
  said.node.assign_cut("etcd:" + std::string(name));
  said.value.place = {Harness::host(2), 8080};
  said.value.pool.assign_cut(backend);
  said.value.owner = owner_of_key(name, backend);
  return said;
}

}  // namespace

TEST_CASE("A server that is unreachable stays down until its task confirms it, also under the next sidecar") {
  Stage s;
  s.check(kTimedOut);
  s.pass(7);
  CHECK(s.is_asked());
  CHECK(s.server().is_check_stopped);
  CHECK(s.server().admin == 0);
  SUBCASE("the same sidecar") { s.answer("a"); }
  SUBCASE("the next one") {
    s.start_sidecar();
    s.pass(3);
    CHECK(s.server().is_check_stopped);
    s.task("a", 1);
    s.announce("a", Harness::word(1, 1));
    s.run(20ms);
  }
  CHECK(!s.server().is_check_stopped);
  CHECK(s.server().admin == 0);
}

TEST_CASE("A check that gets a bad answer says nothing against the address") {
  Stage s;
  s.check(kBadStatus);
  s.pass(7);
  s.check(kConnected);
  s.pass(7);
  CHECK(!s.is_asked());
  CHECK(s.serves());
}

TEST_CASE(
    "A server that was down between two readings leaves, the last of its backend too, and returns with its task") {
  Stage s;
  s.check(kConnected);
  s.pass(12);
  SUBCASE("while its member is alive") {}
  SUBCASE("while the floor holds it") { s.task("a", 1, 7947, MemberStatus::kFailed); }
  s.pass(12);
  REQUIRE(s.serves());
  s.check(kConnected);
  s.pass(7);
  CHECK(!s.serves());
  s.answer("a");
  s.run(1s);
  CHECK(s.serves());
}

TEST_CASE("A held server without a check outlasts two lost probes, but not three") {
  Options options = Harness::default_options();
  options.server_options = *haproxy::ServerOptions::parse("");
  Stage s(options);
  s.time_outs_take_a_second = true;
  s.leaving_result = ConnectResult::kTimedOut;
  s.task("a", 1, 7947, MemberStatus::kFailed);
  s.run(2s);
  s.leaving_result = ConnectResult::kConnected;
  s.run(20s);
  CHECK(s.serves());
  s.leaving_result = ConnectResult::kTimedOut;
  s.run(1min);
  s.leaving_result = ConnectResult::kConnected;
  s.run(20s);
  CHECK(!s.serves());
  s.answer("a");
  s.run(1s);
  CHECK(s.serves());
}

TEST_CASE("An endpoint that refused is not added because something accepts there later") {
  Stage s;
  s.coming_result = ConnectResult::kRefused;
  s.task("b", 2);
  s.announce("b", Harness::word(1, 1));
  s.coming_result = ConnectResult::kConnected;
  s.run(10s);
  CHECK(!s.standing("b").in_rotation);
  s.answer("b");
  CHECK(s.standing("b").in_rotation);
}

TEST_CASE("Another member at its gossip address or endpoint ends the server of a task, whatever the floor says") {
  Stage s;
  SUBCASE("it has failed, and another has its gossip address") {
    s.task("a", 1, 7947, MemberStatus::kFailed);
    s.task("b", 1);
  }
  SUBCASE("another answers at its gossip address") {
    s.task("b", 1);
    s.answer("b");
  }
  SUBCASE("its next start answers") { s.answer("a", 2); }
  SUBCASE("it has failed, and a task that is starting has its port") {
    s.task("a", 1, 7947, MemberStatus::kFailed);
    s.task("b", 1, 7948);
    s.answer("b", 1, 8080);
  }
  SUBCASE("it has failed, and a task of a backend that HAProxy lacks has its port") {
    s.task("a", 1, 7947, MemberStatus::kFailed);
    s.task("b", 1, 7948);
    s.announce("b", Harness::word(1, 1, 8080, "nowhere"));
  }
  SUBCASE("it counts as alive, but does not answer when a task that is starting has its port") {
    s.task("b", 1, 7948);
    s.answer("b", 1, 8080);
    s.run(kConfirmWithin);
  }
  s.run(20ms);
  CHECK(!s.serves());
}

TEST_CASE("A task keeps its server beside another on its host, and against a later one if it answers") {
  Stage s;
  s.task("b", 1, 7948);
  s.answer("b", 1, 8081);
  CHECK(!s.is_asked());
  s.task("c", 1, 7949);
  s.answer("c", 1, 8080);
  CHECK(s.is_asked());
  s.answer("a");
  s.run(10s);
  CHECK(s.sent("state maint") == 0);
}

TEST_CASE("A server that no task claims ends when another task has its endpoint") {
  Stage s;
  s.start_sidecar();
  s.run(1s);
  s.task("b", 1);
  SUBCASE("one of another backend") { s.announce("b", Harness::word(1, 1, 8080, "other")); }
  SUBCASE("one that is starting") { s.answer("b", 1, 8080); }
  SUBCASE("one of its own backend, once that serves") {
    s.answer_coming = false;
    s.announce("b", Harness::word(1, 1));
    s.run(1s);
    CHECK(s.serves());
    s.answer_coming = true;
    s.run(4s);
    s.answer("b");
  }
  s.run(50ms);
  CHECK(!s.serves());
}

TEST_CASE("A task from the state file has to confirm its server, unless its gossip address is silent") {
  Stage s;
  s.remember({announce::NodeName("b"), Harness::host(2), Harness::word(1, 0), 7947});
  s.run(5s);
  CHECK(s.is_asked());
  CHECK(!s.standing("b").in_rotation);
  SUBCASE("it answers") { s.answer("b"); }
  SUBCASE("silent") {
    s.registry().endpoints().withhold(s.registry().find("b"), s.now);
    s.act();
    s.run(20ms);
    // Task b has not confirmed that it still owns its address, so it stays out of rotation while task `a` can serve.
    CHECK(!s.standing("b").in_rotation);
    s.depart("a", 1, 2);
    s.run(20ms);
  }
  CHECK(s.standing("b").in_rotation);
}

TEST_CASE("A task that has withdrawn since the state file was written does not enter rotation by its answer") {
  Stage s;
  s.remember({announce::NodeName("b"), Harness::host(2), Harness::word(1, 0), 7947});
  s.run(50ms);
  announce::Announcement said = Harness::word(1, 2);
  SUBCASE("it is still ready") {}
  SUBCASE("an operator has drained it") { said.state = announce::TaskState::kUnready; }
  SUBCASE("it is stopping") { said.state = announce::TaskState::kDeparting; }
  s.registry().on_answer(s.now, s.registry().find("b"), said, s.now);
  s.act();
  s.run(1s);
  CHECK(s.standing("b").in_rotation == (said.state == announce::TaskState::kReady));
}

TEST_CASE("A later key for another backend suspends an earlier one, unless both are one task's") {
  Stage s;
  SUBCASE("in the first reading") {}
  SUBCASE("by the watch") {
    s.lease(LeaseFact::Kind::kCanAsk);
    s.lease(LeaseFact::Kind::kCannotAsk);
  }
  s.key(leased_key("old", "shoal"));
  s.run(5s);
  s.key(leased_key("old.other", "other"));
  s.run(1s);
  CHECK(s.standing("etcd:old", 0).in_rotation);
  s.key(leased_key("new", "other"));
  s.run(20ms);
  CHECK(!s.standing("etcd:old", 0).in_rotation);
  // Both keys name the same address, so the old key's task may be dead. But a dead task's key would expire within 30 s,
  // so the sidecar trusts the old key again if it still exists after that time.
  s.run(31s);
  CHECK(s.standing("etcd:old", 0).in_rotation);
}

TEST_CASE("Keys of two tasks that a new sidecar finds at one endpoint serve only once their leases are renewed") {
  using Kind = LeaseFact::Kind;
  Stage s;
  s.haproxy().add_backend("other");
  const auto serves = [&](std::string_view node) { return s.standing(node, 0).in_rotation; };
  const auto lose_etcd = [&] {
    s.lease(Kind::kCannotAsk);
    s.run(5s);
    s.lease(Kind::kCanAsk);
    s.run(2s);
  };
  s.key(leased_key("old", "shoal"));
  SUBCASE("HAProxy has the old one") {}
  SUBCASE("HAProxy has both") { s.key(leased_key("new", "other")); }
  s.run(5s);
  s.start_sidecar();
  s.run(100ms);
  // Delay the probe results, because a real sidecar receives all etcd keys before any probe finishes.
  s.answer_coming = false;
  s.key(leased_key("new", "other"));
  s.key(leased_key("old", "shoal"));
  s.lease(Kind::kCanAsk);
  s.answer_coming = true;
  s.run(5s);
  CHECK((!serves("etcd:old") && !serves("etcd:new")));
  lose_etcd();
  s.lease(Kind::kRenewed, "etcd:new");
  s.run(1s);
  CHECK((!serves("etcd:old") && serves("etcd:new")));
  // Only a live task renews its lease. Once both leases are renewed, neither key can be a dead task's leftover, so both
  // get requests.
  s.lease(Kind::kRenewed, "etcd:old");
  s.run(1s);
  lose_etcd();
  CHECK((serves("etcd:old") && serves("etcd:new")));
}

TEST_CASE("A dead task's key that waits behind another of its backend does not serve when that one ends") {
  Stage s;
  KeyFact first = leased_key("first", "shoal");
  s.key(first);
  s.key(leased_key("second", "shoal"));
  s.key(leased_key("alive", "other"));
  s.lease(LeaseFact::Kind::kCanAsk);
  s.run(2s);
  first.status = MemberStatus::kFailed;
  s.key(first);
  s.lease(LeaseFact::Kind::kCannotAsk);
  s.run(2s);
  CHECK(!s.standing("etcd:second", 0).in_rotation);
}

TEST_CASE("The next key of a backend at an endpoint needs a proof only after a doubt about the first") {
  Stage s;
  s.lease(LeaseFact::Kind::kCanAsk);
  KeyFact first = leased_key("first", "shoal");
  s.key(first);
  s.run(1s);
  const auto doubt = [&] {
    s.registry().endpoints().doubt(s.now, s.registry().find("etcd:first"), Endpoints::Doubt::kCertain);
    s.run(1s);
  };
  const auto put_next = [&] {
    s.key(leased_key("next", "shoal"));
    s.run(1s);
  };
  first.status = MemberStatus::kFailed;
  SUBCASE("without one it goes on when the first expires") {
    put_next();
    s.key(first);
    for (int ms = 0; ms < 100; ++ms) {
      REQUIRE(s.haproxy().serving("shoal") >= 2);
      s.run(1ms);
    }
  }
  SUBCASE("its put is that proof") {
    doubt();
    put_next();
  }
  SUBCASE("or else its renewal") {
    put_next();
    doubt();
    SUBCASE("before the first expires") {}
    SUBCASE("after that") { s.key(first); }
    s.run(5s);
    CHECK(s.haproxy().serving("shoal") == 1);
    REQUIRE(s.registry().endpoints()[s.registry().find("etcd:next")].awaits_renewal());
    s.lease(LeaseFact::Kind::kRenewed, "etcd:next");
  }
  s.run(1s);
  CHECK(s.standing("etcd:next", 0).in_rotation);
  CHECK(s.haproxy().serving("shoal") == 2);
}

TEST_CASE("A living key that waits behind another is not compared again each time that etcd returns") {
  Stage s;
  s.key(leased_key("first", "shoal"));
  s.key(leased_key("second", "shoal"));
  s.key(leased_key("third", "other"));
  s.lease(LeaseFact::Kind::kCanAsk);
  for (const char* const node : {"etcd:first", "etcd:second", "etcd:third"}) s.lease(LeaseFact::Kind::kRenewed, node);
  s.run(2s);
  s.lease(LeaseFact::Kind::kCannotAsk);
  s.lease(LeaseFact::Kind::kCanAsk);
  s.run(2s);
  CHECK(s.standing("etcd:third", 0).in_rotation);
}

TEST_CASE("A key from the state file does not count as older than the others of the first reading") {
  Stage s;
  s.remember({announce::NodeName("etcd:alive"), Harness::host(2), Harness::word(0, 0)});
  s.run(1s);
  s.key(leased_key("alive", "shoal"));
  s.key(leased_key("dead", "other"));
  s.lease(LeaseFact::Kind::kCanAsk);
  s.run(2s);
  s.lease(LeaseFact::Kind::kRenewed, "etcd:alive");
  s.run(1s);
  CHECK(s.standing("etcd:alive", 0).in_rotation);
  CHECK(!s.standing("etcd:dead", 0).in_rotation);
}

TEST_CASE("A key from the state file whose endpoint has lapsed is not probed without pause while etcd is away") {
  Stage s;
  s.leaving_takes = 1ms;
  s.remember({announce::NodeName("etcd:k"), Harness::host(2), Harness::word(0, 0)});
  s.run(1s);
  auto& server = *s.haproxy().find("shoal", "shoal-etcd:k-8080");
  for (const int status : {kTimedOut, kConnected}) {
    server.check_status = status;
    server.check_down = status == kTimedOut;
    s.run(7s);
  }
  CHECK(!s.standing("etcd:k", 0).in_rotation);
  CHECK(s.asked_leaving.size() < 10);
}

TEST_CASE("Two keys count as put together only if the watch has seen both come") {
  using Kind = LeaseFact::Kind;
  Stage s;
  s.haproxy().add_backend("other");
  s.lease(Kind::kCanAsk);
  s.run(5s);
  bool is_age_known = false;
  SUBCASE("both are put") {
    is_age_known = true;
    s.key(leased_key("old", "shoal"));
  }
  SUBCASE("a new sidecar reads the first") {
    s.key(leased_key("old", "shoal"));
    s.run(5s);
    s.start_sidecar();
    s.key(leased_key("old", "shoal"));
    s.lease(Kind::kCanAsk);
  }
  SUBCASE("the first is among the changes that were missed") {
    s.lease(Kind::kWatchLost);
    s.run(5s);
    s.lease(Kind::kCanAsk);
    s.run(100ms);
    s.key(leased_key("old", "shoal"));
  }
  s.run(200ms);
  s.key(leased_key("new", "other"));
  s.run(2s);
  CHECK(s.standing("etcd:new", 0).in_rotation);
  CHECK(s.standing("etcd:old", 0).in_rotation == is_age_known);
  s.lease(Kind::kRenewed, "etcd:old");
  s.run(1s);
  CHECK(s.standing("etcd:old", 0).in_rotation);
}

TEST_CASE("A key whose endpoint another has named does not return because etcd cannot say whether it lives") {
  using Kind = LeaseFact::Kind;
  Stage s;
  s.haproxy().add_backend("other");
  const auto serves_within = [&](Duration time) {
    for (const Instant end = s.now + time; s.now < end; s.run(100ms)) {
      if (s.standing("etcd:old", 0).in_rotation) return true;
    }
    return false;
  };
  s.key(leased_key("old", "shoal"));
  s.lease(Kind::kCanAsk);
  s.run(5s);
  for (const bool is_restarted : {false, true}) {
    CAPTURE(is_restarted);
    if (is_restarted) {
      s.start_sidecar();
      s.key(leased_key("old", "shoal"));
    }
    s.key(leased_key("new", "other"));
    if (is_restarted) s.lease(Kind::kCanAsk);
    s.run(2s);
    s.lease(Kind::kCannotAsk);  // Simulate a single failed lease query, as during an etcd leader change.
    CHECK(!serves_within(3s));
    s.lease(Kind::kCanAsk);
    CHECK(!serves_within(1s));
    s.lease(Kind::kWatchLost);
    CHECK(!serves_within(2min));
    s.lease(Kind::kCanAsk);
    // etcd is reachable again but refuses lease queries. The sidecar trusts the key after 30 s anyway, because a dead
    // task's key would have expired by then.
    s.lease(Kind::kCannotAsk);
    CHECK(!serves_within(29s));
    CHECK(serves_within(3s));
  }
}

TEST_CASE("A key with a lease stays down after a lapse until that is renewed, or cannot be asked") {
  using Kind = LeaseFact::Kind;
  Stage s;
  s.lease(Kind::kCanAsk);
  s.key(leased_key("k", "shoal"));
  s.run(1s);
  auto& server = *s.haproxy().find("shoal", "shoal-etcd:k-8080");
  server.check_status = kTimedOut;
  server.check_down = true;
  s.run(7s);
  REQUIRE(server.is_check_stopped);
  CHECK(s.registry().endpoints().lease_questions() == 1);
  CHECK(!s.is_asked());
  // The server of key `k` stays down until its task proves that it is alive by renewing its lease, and kLongWait
  // reports that this will take long. The sidecar can afford to wait, because half of the backend (task `a`) is still
  // in rotation.
  s.lease(Kind::kLongWait, "etcd:k");
  s.run(1s);
  CHECK(server.is_check_stopped);
  SUBCASE("renewed") { s.lease(Kind::kRenewed, "etcd:k"); }
  SUBCASE("put again") { s.key(leased_key("k", "shoal")); }
  SUBCASE("etcd is away, and not just for a moment") {
    s.lease(Kind::kCannotAsk);
    s.run(2s);
    s.lease(Kind::kCanAsk);
    s.run(5s);
    CHECK(server.is_check_stopped);
    s.lease(Kind::kCannotAsk);
    s.run(3s);
  }
  SUBCASE("a long lease, and no other server is left") {
    s.registry().endpoints().doubt(s.now, s.registry().find("a"), Endpoints::Doubt::kEverywhere);
    s.lease(Kind::kLongWait, "etcd:k");
  }
  s.run(1s);
  CHECK(!server.is_check_stopped);
  CHECK(!s.registry().endpoints()[s.registry().find("etcd:k")].awaits_renewal());
}

TEST_CASE("That a new sidecar finds a key does not answer the last one's doubt") {
  using Kind = LeaseFact::Kind;
  enum class Left : std::uint8_t { kOpen, kInMaintenance, kCheckStopped };
  for (const Left left : {Left::kOpen, Left::kInMaintenance, Left::kCheckStopped}) {
    for (const Duration etcd_takes : {0ms, 500ms}) {
      for (const bool is_renewed : {true, false}) {
        Stage s;
        s.lease(Kind::kCanAsk);
        s.key(leased_key("k", "shoal"));
        s.run(1s);
        auto& server = *s.haproxy().find("shoal", "shoal-etcd:k-8080");
        const auto is_open = [&] { return server.admin == 0 && !server.is_check_stopped; };
        if (left == Left::kInMaintenance)
          s.registry().endpoints().doubt(s.now, s.registry().find("etcd:k"), Endpoints::Doubt::kCertain);
        if (left == Left::kCheckStopped) server.check_status = kTimedOut;
        server.check_down = left == Left::kCheckStopped;
        s.run(7s);
        REQUIRE(is_open() == (left == Left::kOpen));
        s.start_sidecar();
        s.run(etcd_takes);
        s.key(leased_key("k", "shoal"));
        s.lease(Kind::kCanAsk);
        s.run(7s);
        CHECK(is_open() == (left == Left::kOpen));
        s.lease(is_renewed ? Kind::kRenewed : Kind::kCannotAsk, "etcd:k");
        s.run(4s);
        CHECK(is_open());
      }
    }
  }
}

TEST_CASE("A check that passes just after a renewal needs no second one, but after a longer outage it does") {
  Stage s;
  s.lease(LeaseFact::Kind::kCanAsk);
  s.key(leased_key("k", "shoal"));
  s.run(1s);
  auto& server = *s.haproxy().find("shoal", "shoal-etcd:k-8080");
  server.check_status = kTimedOut;
  server.check_down = true;
  s.run(7s);
  bool is_soon = true;
  SUBCASE("soon") {}
  SUBCASE("later") { is_soon = false; }
  s.lease(LeaseFact::Kind::kRenewed, "etcd:k");
  s.run(is_soon ? 1s : 20s);
  server.check_status = kConnected;
  server.check_down = false;
  s.run(7s);
  CHECK(test::FakeHaproxy::serves(server) == is_soon);
}

TEST_CASE("A key that is renewed while its endpoint stays silent waits for the next renewal") {
  Stage s;
  s.lease(LeaseFact::Kind::kCanAsk);
  s.key(leased_key("k", "shoal"));
  s.run(1s);
  auto& server = *s.haproxy().find("shoal", "shoal-etcd:k-8080");
  server.check_status = kTimedOut;
  server.check_down = true;
  s.run(7s);
  s.coming_result = ConnectResult::kTimedOut;
  s.lease(LeaseFact::Kind::kRenewed, "etcd:k");
  s.run(7s);
  CHECK(server.is_check_stopped);
  CHECK(s.registry().endpoints().lease_questions() == 2);
}

TEST_CASE("A key without a lease, and any while etcd is away, waits for nothing") {
  Stage s;
  KeyFact key = leased_key("k", "shoal");
  SUBCASE("no lease") {
    s.lease(LeaseFact::Kind::kCanAsk);
    key.value.owner = 0;
  }
  SUBCASE("away") {}
  s.key(key);
  s.registry().endpoints().doubt(s.now, s.registry().find("etcd:k"), Endpoints::Doubt::kEverywhere);
  s.act();
  s.run(5s);
  CHECK(s.standing("etcd:k", 0).in_rotation);
}

TEST_CASE("While etcd is away, a doubted key serves only if its backend needs it") {
  Stage s;
  s.lease(LeaseFact::Kind::kCanAsk);
  s.key(leased_key("k", "shoal"));
  s.run(1s);
  s.lease(LeaseFact::Kind::kWatchLost);
  SUBCASE("doubted at once") {}
  SUBCASE("doubted later") { s.run(1min); }
  s.registry().endpoints().doubt(s.now, s.registry().find("etcd:k"), Endpoints::Doubt::kEverywhere);
  s.run(2min);
  CHECK(!s.standing("etcd:k", 0).in_rotation);
  s.depart("a", 1, 2);
  s.run(20ms);
  CHECK(s.standing("etcd:k", 0).in_rotation);
  s.lease(LeaseFact::Kind::kCanAsk);
  s.run(3s);
  CHECK(s.standing("etcd:k", 0).in_rotation);
  REQUIRE(s.registry().endpoints()[s.registry().find("etcd:k")].awaits_renewal());
  s.lease(LeaseFact::Kind::kRenewed, "etcd:k");
  s.serve("c", 3);
  s.run(1s);
  CHECK(s.standing("etcd:k", 0).in_rotation);
}

TEST_CASE("A gossip port that refuses closes the last server only if its worker ends with its task") {
  using announce::WorkerKind;
  for (const WorkerKind worker : {WorkerKind::kUnknown, WorkerKind::kChild, WorkerKind::kAttached}) {
    for (const ConnectResult gossip_port : {ConnectResult::kRefused, ConnectResult::kUnreachable}) {
      Stage s;
      s.worker = worker;
      s.answer("a");
      s.coming_result = gossip_port;
      s.cut("a");
      s.run(20ms);
      const bool is_gone = worker == WorkerKind::kChild && gossip_port == ConnectResult::kRefused;
      CHECK(s.serves() == !is_gone);
      s.task("a", 1, 7947, MemberStatus::kFailed);
      s.run(2min);
      CHECK(s.serves() == !is_gone);
    }
  }
}

TEST_CASE("The server of a killed shoal stays for the next one beside the same attached server") {
  for (const char* const next : {"a", "b"}) {
    for (const bool gets_ready : {true, false}) {
      Stage s;
      s.worker = announce::WorkerKind::kAttached;
      s.answer("a");
      s.task("a", 1, 7947, MemberStatus::kFailed);
      s.task(next, 1);
      s.run(100ms);
      s.answer(next, 2, 8080);
      s.run(5s);
      CHECK(s.serves());
      s.haproxy().commands.clear();
      if (gets_ready) s.announce(next, Harness::word(2, 1));
      s.run(gets_ready ? 50ms : 6s);
      CHECK(!s.serves());
      CHECK(s.standing(next, 2).in_rotation == gets_ready);
      REQUIRE(!s.haproxy().commands.empty());
      CHECK(s.haproxy().commands.front().starts_with("add server") == gets_ready);
    }
  }
}

TEST_CASE("A drain by hand is closed when its address is taken, also through a reload") {
  Stage s;
  s.server().admin = 8;
  s.run(6s);
  s.task("b", 1, 7948);
  s.announce("b", Harness::word(1, 1, 8080, "other"));
  for (int reloads = 0; reloads < 2; ++reloads) {
    s.run(300ms);
    CHECK(s.server().admin == 1);
    CHECK(s.server().weight == 100);
    s.haproxy().reload();
  }
}

TEST_CASE("A server that nobody claims leaves soon after the others were claimed, if those are enough") {
  for (const int others : {1, 2}) {
    Stage s;
    s.serve("b", 2);
    s.serve("c", 3);
    s.start_sidecar();
    s.run(10s);
    s.serve("b", 2);
    if (others == 2) s.serve("c", 3);
    s.run(2s);
    CHECK(s.serves());
    s.run(2s);
    CHECK(s.serves() == (others == 1));
  }
}

TEST_CASE("A key from the state file that etcd lacks is held only if HAProxy has had its server all along") {
  for (const bool has_booted : {true, false}) {
    for (const Duration etcd_takes : {1s, 20s}) {
      Options options = Harness::default_options();
      options.has_keys = true;
      Harness h(options);
      h.leaving_result = ConnectResult::kConnected;
      KeyFact key = leased_key("k", "shoal");
      h.key(key);
      h.run(1s);
      if (has_booted) h.haproxy().restart();
      h.start_sidecar();
      h.remember({key.node, Harness::host(2), Harness::word(0, 0)});
      h.run(etcd_takes);
      CHECK(h.haproxy().serving("shoal") == (has_booted && etcd_takes == 1s ? 0 : 1));
      key.status = MemberStatus::kFailed;
      h.key(key);
      h.keys_read();
      h.run(100ms);
      CHECK(h.haproxy().serving("shoal") == (has_booted ? 0 : 1));
    }
  }
}

}  // namespace shoal::sidecar::core_ownership_test
