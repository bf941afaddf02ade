#include "sidecar/table/plan_schedule.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace plan_schedule_test {

using namespace shoal;
using namespace shoal::sidecar;

using Rows = std::vector<std::uint32_t>;

/// Runs one planning pass over a table of five rows, and returns the rows visited. The pass stops after row `full_at`,
/// as if the command batch were full.
Rows planned(PlanSchedule& schedule, Instant now = {}, std::uint32_t full_at = 99) {
  Rows rows;
  schedule.begin(now, 5);
  schedule.run([&](std::uint32_t row) {
    rows.push_back(row);
    return row != full_at;
  });
  return rows;
}

TEST_CASE("After the first pass only changed servers are planned, with those that depend on others") {
  PlanSchedule schedule(5);
  CHECK(planned(schedule).size() == 5);
  CHECK(!schedule.is_due(Instant{} + 1h));
  schedule.plan_with_others(4);
  CHECK(!schedule.has_work());
  schedule.plan(2);
  CHECK(planned(schedule) == Rows{2, 4});
}

TEST_CASE("All are planned at the earliest time that was asked for, and after a full batch") {
  PlanSchedule schedule(5);
  CHECK(planned(schedule, {}, 1) == Rows{0, 1});
  CHECK(planned(schedule).size() == 5);
  schedule.plan_all_at(Instant{} + 1s);
  schedule.plan_all_at(Instant{} + 2s);
  CHECK(schedule.next_deadline() == Instant{} + 1s);
  CHECK(planned(schedule, Instant{} + 1s).size() == 5);
  CHECK(schedule.next_deadline() == kNever);
}

}  // namespace plan_schedule_test
