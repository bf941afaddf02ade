#include "etcd/renewal_flags.h"

#include "doctest/doctest.h"
#include "etcd/roll_call.h"
#include "support/etcd_store.h"

namespace shoal::etcd::renewal_flags_test {

struct Renewal {
  Renewal() { pass(1s); }
  void pass(Duration time) {
    for (const Instant end = now + time; now < end; now += 50ms) {
      store.pass(now);
      calls.run(now);
      task.on_deadline(now);
      task.follow(now, key);
      sidecar.follow(now,
                     {[this](std::string_view node) { return node == present ? status : SidecarRenewals::Status{}; },
                      [this](std::string_view, bool returns) { ++(returns ? returning : ended); }});
    }
  }
  void move_to(std::uint16_t port, PortMove stage) {
    key.port = port;
    status.move = stage;
    present = std::to_string(port);
    sidecar.on_moved(now, present, key.lease, port);
  }
  [[nodiscard]] bool is_idle() const { return earlier(task.next_deadline(), sidecar.next_deadline()) == kNever; }

  Instant now = Instant{} + 1h;
  test::EtcdStore store;
  test::EtcdCalls calls{store};
  KeyRenewal task{calls, Rng(1)};
  SidecarRenewals sidecar{calls, 10, Rng(2)};
  KeyRenewal::Key key{.lease = 77, .port = 8080, .is_stored = true, .wants_requests = true, .needs_confirmation = true};
  std::string present = "8080";
  SidecarRenewals::Status status{.is_managed = true};
  int returning = 0;
  int ended = 0;
};

TEST_CASE_FIXTURE(Renewal, "a move waits for the sidecar at each stage, although its flags expire meanwhile") {
  CHECK(is_idle());
  move_to(8081, PortMove::kOldPortOpen);
  for (const PortMove stage : {PortMove::kOldPortOpen, PortMove::kOldPortBusy, PortMove::kDone}) {
    status.move = stage;
    pass(1min);
    CHECK(task.move() == stage);
  }
  CHECK(is_idle());
}

TEST_CASE_FIXTURE(Renewal, "an unreachable port is reported, and does not block the way back") {
  move_to(8081, PortMove::kUnreachable);
  pass(1s);
  CHECK(task.move() == PortMove::kUnreachable);
  move_to(8080, PortMove::kDone);
  pass(1s);
  CHECK(task.move() == PortMove::kOldPortOpen);
  pass(3s);
  CHECK(task.move() == PortMove::kDone);
}

TEST_CASE_FIXTURE(Renewal, "silence does not confirm a move") {
  SUBCASE("nobody reads the key") { key.port = 8081; }
  SUBCASE("the sidecar reads the new port and then falls silent") {
    move_to(8081, PortMove::kOldPortOpen);
    pass(2s);
    CHECK(!task.is_unanswered());
    status = {};
  }
  pass(1min);
  CHECK(task.move() == PortMove::kOldPortOpen);
  CHECK(task.is_unanswered());
}

TEST_CASE("a roll call needs each sidecar twice, and its answers count for one renewal") {
  RollCall call;
  Instant now{};
  const auto survey = [&](const std::vector<Survey::Sidecar>& sidecars) {
    REQUIRE(call.begin_survey(now += 2s));
    CHECK(!call.begin_survey(now));
    call.on_answers(now, sidecars);
  };
  survey({{"a", "moves"}, {"b", "moves"}});
  CHECK(call.readers() == RollCall::Readers::kAllFollow);
  survey({{"a", "moves"}, {"c", "moves"}});
  CHECK(call.misses_a_sidecar());
  survey({{"b", "moves"}});
  CHECK(!call.misses_a_sidecar());
  call.reset();
  survey({{"a", "moves"}, {"older", ""}});
  CHECK(call.readers() == RollCall::Readers::kSomeCannotFollow);
  call.reset();
  survey({{"silent", std::nullopt}});
  CHECK(call.readers() == RollCall::Readers::kAllFollow);
  survey({{"silent", ""}});
  CHECK(call.misses_a_sidecar());
}

TEST_CASE_FIXTURE(Renewal, "a move that needs no confirmation leaves time for a sidecar to restart") {
  key.needs_confirmation = false;
  key.port = 8081;
  pass(9s);
  CHECK(task.move() == PortMove::kOldPortOpen);
  pass(4s);
  CHECK(task.move() == PortMove::kDone);
}

TEST_CASE_FIXTURE(Renewal, "a move does not end before etcd has the new port") {
  key.port = 8081;
  key.is_stored = false;
  pass(1min);
  CHECK(task.move() == PortMove::kOldPortOpen);
}

TEST_CASE_FIXTURE(Renewal, "a backend's last task hears that it is needed, and is awaited while it says so") {
  key.departs = key.returns = true;
  status.is_drained = false;
  sidecar.on_withdrawn(now, present, key.lease);
  pass(2s);
  CHECK(!task.is_needed());
  status.is_last = true;
  pass(1s);
  CHECK(task.is_needed());
  status.is_drained = true;
  pass(2min);
  CHECK((returning > 0 && ended == 0));
  key.departs = key.returns = false;
  pass(7s);
  CHECK(ended == 1);
  CHECK(is_idle());
}

}  // namespace shoal::etcd::renewal_flags_test
