#include "sidecar/runtime/old_processes.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace old_processes_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture : ConnectedParts {
  void end_old_process(bool is_finished) {
    haproxy::SessionEvent event;
    event.finished = is_finished;
    old.on_gone(now, event, report);
  }

  OldProcesses old{inputs, table};
};

TEST_CASE_FIXTURE(Fixture, "An old process may have requests for each server that was not drained or absent") {
  const Server& serving = table[add_serving(1)];
  const Server& absent = table[add_row(2)];
  Server& drained = table[add_row(3)];
  drained.observe(now, shown_at(3, 1, 0));
  drained.observe_drained();
  Server& in_doubt = table[add_row(4)];
  Rng rng(1);
  in_doubt.retry.on_step(now, Step::kAdd, 1, {rng, 1s, 1s, 1s});
  old.on_retired({}, backends, true, report);
  CHECK(serving.old.may_exist());
  CHECK(in_doubt.old.may_exist());
  CHECK(!absent.old.may_exist());
  CHECK(!drained.old.may_exist());
  end_old_process(true);
  CHECK(!serving.old.may_exist());
}

TEST_CASE_FIXTURE(Fixture, "An old process whose table was never read may have requests for anybody until it ends") {
  old.on_retired({}, backends, false, report);
  CHECK(old.has_unread());
  end_old_process(true);
  CHECK(!old.has_unread());
}

TEST_CASE_FIXTURE(Fixture, "An abandoned process counts until the task is gone, or for a day") {
  Server& stays = table[add_serving(1)];
  Server& fails = table[add_serving(2)];
  old.on_retired({}, backends, true, report);
  end_old_process(false);
  CHECK(logged(EventKind::kOldProcessGivenUp) == 1);
  set_status(2, MemberStatus::kFailed);
  old.expire_abandoned(now + 23h, stays, report);
  old.expire_abandoned(now, fails, report);
  CHECK(stays.old.may_exist());
  CHECK(!fails.old.may_exist());
  old.expire_abandoned(now + 24h, stays, report);
  CHECK(!stays.old.may_exist());
}

TEST_CASE_FIXTURE(Fixture, "A task takes over what an old process has in an unclaimed slot at its address") {
  const std::uint32_t unclaimed = table.find_or_add(backend_named("shoal"), slot_name(7, "shoal-"));
  table[unclaimed].observe(now, shown_at(1));
  old.on_retired({}, backends, true, report);
  OldProcesses::remember_address(table[unclaimed]);
  table[unclaimed].observe_absence();
  const std::uint32_t row = add_row(1);
  CHECK(old.find_unclaimed_slot(task_in(add_row(2))) == ServerTable::kNone);
  REQUIRE(old.find_unclaimed_slot(task_in(row)) == unclaimed);
  old.take_over(row, unclaimed);
  CHECK(table[row].old.may_exist());
  CHECK(!table[unclaimed].used);
}

}  // namespace old_processes_test
