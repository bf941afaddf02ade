#include "sidecar/rotation/rotation.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace rotation_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture : DecidingParts {
  /// Marks the task at `host` as failed, and completes the resulting test connection with `result`. Returns the state
  /// that the sidecar then wants for the task's server.
  Goal fail(std::uint32_t row, std::uint32_t host, ConnectResult result) {
    set_status(host, MemberStatus::kFailed);
    CHECK(goal(row) == Goal::kInRotation);
    const auto question = connects.next();
    REQUIRE(question.has_value());
    CHECK(question->connect.place == endpoint_number(host));
    REQUIRE(table[row].probe.connect == question->connect.id);
    rotation.on_probe_result(now, row, question->connect, result);
    if (goal(row) == Goal::kOut) table[row].observe(now, shown_at(host, 1, 0));
    return goal(row);
  }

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
  CHECK(goal(second) == Goal::kInRotation);
  CHECK(table[second].decision().hold == Hold::kHeld);
  CHECK(logged(EventKind::kServerHeld) == 1);
  CHECK(schedule.next_deadline() == now + SuspectProbes::kIntervalWhileOpen);
  set_status(2, MemberStatus::kAlive);
  announce::Announcement again = *task_in(second).announcement;
  again.generation.seq = 2;
  REQUIRE(registry.on_announcement(now, "t2", again) == WordVerdict::kTaken);
  CHECK(goal(second) == Goal::kInRotation);
  CHECK(table[second].decision().hold == Hold::kNone);
  CHECK(logged(EventKind::kServerHoldEnded) == 1);
}

TEST_CASE_FIXTURE(Fixture, "A server that left while it answered keeps its row, so that its backend does not shrink") {
  REQUIRE(fail(first, 1, ConnectResult::kConnected) == Goal::kOut);
  REQUIRE(fail(second, 2, ConnectResult::kRefused) == Goal::kOut);
  CHECK(rotation.needs_row(now, table[first]));
  CHECK(!rotation.needs_row(now, table[second]));
}

}  // namespace rotation_test
