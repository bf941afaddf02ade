#include "task/attachment.h"

#include <doctest/doctest.h>

#include <initializer_list>

#include "supervisor_trace.h"

namespace shoal::task::attachment_test {
namespace {

using Check = Attachment::Check;

struct Port {
  Attachment attachment;
  Instant now{};

  Check look(std::initializer_list<std::uint64_t> inodes) {
    Attachment::Listeners listeners;
    for (const std::uint64_t inode : inodes) listeners.push_back(inode);
    now += Attachment::kLookEvery;
    return attachment.on_look(now, listeners);
  }
};

Port serving_port() {
  Port port;
  CHECK(port.look({1}) == Check::kStart);
  port.attachment.on_ready();
  CHECK(port.attachment.serves());
  return port;
}

TEST_CASE("an attached server serves from its ready check until it stops listening, and again after the next") {
  Port port;
  CHECK(port.look({}) == Check::kLeave);
  port.attachment.on_ready();
  CHECK_FALSE(port.attachment.listens());
  for (const std::uint64_t inode : {1U, 2U}) {
    CHECK(port.look({inode}) == Check::kStart);
    CHECK(port.look({inode}) == Check::kLeave);
    CHECK_FALSE(port.attachment.serves());
    port.attachment.on_ready();
    CHECK(port.look({inode}) == Check::kLeave);
    CHECK(port.attachment.serves());
    CHECK(port.look({}) == Check::kStop);
    CHECK_FALSE(port.attachment.serves());
  }
}

TEST_CASE("listeners that come and go beside one that stays are the same server") {
  Port port = serving_port();
  CHECK(port.look({2, 1}) == Check::kLeave);
  CHECK(port.look({3, 2}) == Check::kLeave);
  CHECK(port.look({3}) == Check::kLeave);
  CHECK(port.attachment.serves());
}

TEST_CASE("a listener that replaces the ready one keeps its place only if it is ready soon") {
  Port quick = serving_port();
  CHECK(quick.look({2}) == Check::kStart);
  CHECK(quick.attachment.serves());
  quick.attachment.on_ready();
  for (int i = 0; i < 5; ++i) CHECK(quick.look({2}) == Check::kLeave);
  CHECK(quick.attachment.serves());

  // If a server crashes repeatedly, its new listening sockets do not extend the deadline for becoming ready.
  Port crashing = serving_port();
  for (const std::uint64_t inode : {2U, 3U, 4U}) CHECK(crashing.look({inode}) == Check::kStart);
  CHECK_FALSE(crashing.attachment.serves());
  CHECK(crashing.attachment.listens());
}

Trace attached() {
  Supervisor::Options options;
  options.is_attached = true;
  options.ready_timeout = {};
  Trace t(options);
  t.start();
  CHECK(t.take() == "spawn");
  return t;
}

TEST_CASE("an attached task waits without limit, withdraws while its server is away, and ends with its drain") {
  Trace t = attached();
  CHECK(t.after(48h).ready().take() == "announce");
  CHECK(t.paused().take() == "withdraw");
  CHECK(t.after(48h).healthy().take() == "announce");
  CHECK(t.stop().take() == "depart 20000");
  CHECK(t.all_drained().take() == "close, leave");
  CHECK(t.left().take() == "exit 0");
}

TEST_CASE("however an attached task is stopped, it signals nothing and exits with 0 within its budget") {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    Trace t = attached();
    for (int step = 0; step < 12 && t.exits == 0; ++step) {
      const bool is_leaving = t.supervisor.state() >= State::kLeavingFirst;
      switch (rng.below(9)) {
        case 0: t.ready(); break;
        case 1: t.paused(); break;
        case 2: t.healthy(); break;
        case 3: t.unhealthy(); break;
        case 4: t.forward(1); break;
        case 5: t.stop(rng.below(4) == 0); break;
        case 6: t.all_drained(rng.below(2) == 0); break;
        case 7: is_leaving ? t.left() : t.after(1s); break;
        default: t.stand_still(std::chrono::seconds(rng.below(30)));
      }
    }
    if (t.exits == 0) t.stop().after(28s);
    REQUIRE(t.exits == 1);
    REQUIRE(t.words.find("signal") == std::string::npos);
    REQUIRE(t.words.ends_with("exit 0"));
    REQUIRE_FALSE(t.has_note(Note::Kind::kUnexpected));
    REQUIRE_FALSE(t.has_note(Note::Kind::kStopSignalSent));
  }
}

}  // namespace
}  // namespace shoal::task::attachment_test
