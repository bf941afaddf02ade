#include "sidecar/runtime/drain_poller.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace drain_poller_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture : ConnectedParts {
  std::uint32_t add_draining(std::uint32_t host) {
    const std::uint32_t row = add_serving(host);
    table[row].observe(now, shown_at(host, 1, 0));
    drains.on_observed(now, row, false);
    drains.on_left_rotation(now, table[row]);
    return row;
  }

  DrainPoller drains{inputs, table};
};

TEST_CASE_FIXTURE(Fixture, "A server in maintenance is polled until it has no request") {
  add_serving(1);
  CHECK(drains.next_deadline() == kNever);
  Server& server = table[add_draining(2)];
  CHECK(drains.next_deadline() == now);
  Duration interval{};
  for (int poll = 0; poll < 3; ++poll) {
    REQUIRE(drains.add_polls(now, true, batch));
    CHECK(send().back() == "show stat shoal 4 2");
    CHECK(!drains.on_count(now, server, 3, report));
    CHECK(drains.next_deadline() - now > interval);
    interval = drains.next_deadline() - now;
    now += interval;
  }
  CHECK(server.drain.in_flight() == 3);
  CHECK(drains.on_count(now, server, 0, report));
  CHECK(server.observed().drained);
  CHECK(!drains.add_polls(now, true, batch));
  CHECK(drains.next_deadline() == kNever);
}

TEST_CASE_FIXTURE(Fixture, "Of many servers each gets its turn, and HAProxy gets a pause") {
  for (std::uint32_t host = 1; host <= 300; ++host) add_draining(host);
  REQUIRE(drains.add_polls(now, true, batch));
  CHECK(send().size() == Batch::kDrainPollsMax + 1);
  CHECK(drains.next_deadline() >= now + 256ms);
  REQUIRE(drains.add_polls(drains.next_deadline(), true, batch));
  CHECK(send().at(1) == "show stat shoal 4 257");
}

TEST_CASE_FIXTURE(Fixture, "A wanted server that an operator holds in maintenance is not polled") {
  const std::uint32_t row = add_serving(1);
  table[row].observe(now, shown_at(1, 1, 100));
  drains.on_observed(now, row, false);
  CHECK(!drains.add_polls(now, true, batch));
}

}  // namespace drain_poller_test
