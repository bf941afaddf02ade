// Tests how the sidecar reacts when a task's lifeline closes. The lifeline is a TCP connection that the task keeps open
// to the sidecar. Its closing does not prove that the task has died, so the sidecar first probes the task's service
// port.
#include <doctest/doctest.h>

#include "harness.h"

namespace core_lifeline_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

bool serves(Harness& h, std::string_view node) {
  const auto* const server = h.haproxy().find("shoal", "shoal-" + std::string(node) + "-1");
  return server != nullptr && test::FakeHaproxy::serves(*server);
}

}  // namespace

TEST_CASE("lifeline: a task whose place refuses is out at once, the last of its backend too") {
  Harness h;
  h.serve("web-1", 1);
  const Instant before = h.now;
  h.cut("web-1");
  CHECK(h.now == before);
  CHECK(!serves(h, "web-1"));
  CHECK(h.haproxy().count("shoal") == 1);  // The server is deleted only after gossip declares the task failed.
  h.member("web-1", 1, MemberStatus::kFailed);
  h.run(31s);
  CHECK(h.haproxy().count("shoal") == 0);
}

TEST_CASE("lifeline: a server that was taken out returns only when its port accepts again") {
  Harness h;
  h.serve("web-1", 1);
  h.cut("web-1");
  h.coming_result = ConnectResult::kRefused;
  h.mend("web-1");
  h.run(1s);
  CHECK(!serves(h, "web-1"));
  h.coming_result = ConnectResult::kConnected;
  h.run(5s);
  CHECK(serves(h, "web-1"));
}

TEST_CASE("lifeline: a place that refuses a moment later, or late, is seen soon after") {
  for (const Duration later : {Duration(3ms), Duration(40ms), Duration(2s)}) {
    CAPTURE(later.count());
    Harness h;
    h.leaving_result = ConnectResult::kConnected;
    h.serve("web-1", 1);
    h.cut("web-1");
    h.run(later);
    CHECK(serves(h, "web-1"));
    h.leaving_result = ConnectResult::kRefused;
    // The sidecar doubles the delay after each probe, so the next probe is at most about `later` away.
    h.run(2 * later + 5ms);
    CHECK(!serves(h, "web-1"));
  }
}

TEST_CASE("lifeline: whoever answers or is silent stays, and costs a few connects") {
  for (const ConnectResult answer : {ConnectResult::kConnected, ConnectResult::kTimedOut}) {
    CAPTURE(static_cast<int>(answer));
    Harness h;
    h.leaving_result = answer;
    h.time_outs_take_a_second = true;
    h.serve("web-1", 1);
    h.serve("web-2", 2);
    const int commands = h.sent("set server") + h.sent("add server") + h.sent("del server");
    h.cut("web-1");
    h.cut("web-2");
    h.run(1min);
    CHECK(serves(h, "web-1"));
    CHECK(serves(h, "web-2"));
    CHECK(h.asked_leaving.size() < 60);
    h.mend("web-1");
    h.mend("web-2");
    h.run(1min);
    CHECK(h.sent("set server") + h.sent("add server") + h.sent("del server") == commands);
    CHECK(!h.saw(EventKind::kServerHeld));
  }
}

TEST_CASE("lifeline: a drain that is ended meanwhile does not close the server") {
  Harness h;
  h.leaving_result = ConnectResult::kConnected;
  h.serve("web-1", 1);
  h.wish("web-1", announce::Wish::kDrain);
  h.run(20ms);
  h.cut("web-1");
  h.run(20ms);
  REQUIRE(!serves(h, "web-1"));
  h.wish("web-1", announce::Wish::kNone);
  h.run(20ms);
  CHECK(serves(h, "web-1"));
}

TEST_CASE("lifeline: one that refused and shows that it is there returns") {
  Harness h;
  h.serve("web-1", 1);
  h.cut("web-1");
  CHECK(!serves(h, "web-1"));
  h.mend("web-1");
  h.run(20ms);
  CHECK(serves(h, "web-1"));
}

TEST_CASE("lifeline: its end says nothing of a task that departs, has left, or has no server") {
  Harness h;
  h.serve("web-1", 1);
  h.depart("web-1", 1, 2);
  h.run(20ms);
  CHECK(!h.core->registry().cut(h.now, h.core->registry().find("web-1")));
  h.serve("web-2", 2);
  h.member("web-2", 2, MemberStatus::kLeft);
  CHECK(!h.core->registry().cut(h.now, h.core->registry().find("web-2")));
  h.member("web-3", 3);
  CHECK(!h.core->registry().cut(h.now, h.core->registry().find("web-3")));
}

}  // namespace core_lifeline_test
