#include "sidecar/rotation/removal_floor.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace removal_floor_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture : Parts {
  Goal apply(std::uint32_t row) {
    floor.begin_pass();
    return floor.apply(now, row, goal_of(now, table[row], inputs), report).goal;
  }
  /// The task fails, and its endpoint answers the probe that follows.
  Goal fail(std::uint32_t row, std::uint32_t host, ConnectResult result) {
    set_status(host, MemberStatus::kFailed);
    CHECK(apply(row) == Goal::kInRotation);
    const auto question = connects.next();
    REQUIRE(question.has_value());
    CHECK(question->connect.place == endpoint_number(host));
    REQUIRE(floor.waits_for(row, question->connect));
    floor.on_probe_result(now, row, question->connect, result);
    return apply(row);
  }

  Connects connects{16};
  RemovalFloor floor{inputs, table, connects, schedule};
  std::uint32_t first = add_serving(1);
  std::uint32_t second = add_serving(2);
};

TEST_CASE_FIXTURE(Fixture, "Servers that refuse connections leave, the last one too") {
  CHECK(fail(first, 1, ConnectResult::kRefused) == Goal::kOut);
  CHECK(fail(second, 2, ConnectResult::kRefused) == Goal::kOut);
  CHECK(logged(EventKind::kServerHeld) == 0);
}

TEST_CASE_FIXTURE(Fixture, "Of servers that still answer, half are held until their tasks are back") {
  CHECK(fail(first, 1, ConnectResult::kConnected) == Goal::kOut);
  CHECK(fail(second, 2, ConnectResult::kConnected) == Goal::kInRotation);
  CHECK(apply(second) == Goal::kInRotation);
  CHECK(table[second].floor.stage() == FloorState::Stage::kHeld);
  CHECK(logged(EventKind::kServerHeld) == 1);
  CHECK(schedule.next_deadline() == now + kAskAgainHeld);
  set_status(2, MemberStatus::kAlive);
  announce::Announcement again = *task_in(second).announcement;
  again.generation.seq = 2;
  REQUIRE(registry.on_announcement(now, "t2", again) == WordVerdict::kTaken);
  CHECK(apply(second) == Goal::kInRotation);
  CHECK(!table[second].floor.is_asked());
  CHECK(logged(EventKind::kServerHoldEnded) == 1);
}

TEST_CASE_FIXTURE(Fixture, "A server that left while it answered keeps its row, so that its backend does not shrink") {
  REQUIRE(fail(first, 1, ConnectResult::kConnected) == Goal::kOut);
  REQUIRE(fail(second, 2, ConnectResult::kRefused) == Goal::kOut);
  CHECK(floor.needs_row(now, table[first], goal_of(now, table[first], inputs)));
  CHECK(!floor.needs_row(now, table[second], goal_of(now, table[second], inputs)));
}

}  // namespace removal_floor_test
