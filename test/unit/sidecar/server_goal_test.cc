#include "sidecar/table/server_goal.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace server_goal_test {

using namespace shoal;
using namespace shoal::sidecar;

TEST_CASE_FIXTURE(Parts, "A row is its task's only while the record has that name in that backend") {
  const std::uint32_t row = add_serving(1);
  CHECK(task_of(table[row], registry) == &task_in(row));
  announce::Announcement next_start = *task_in(row).announcement;
  next_start.generation = {2, 1};
  REQUIRE(registry.on_announcement(now, "t1", next_start) == WordVerdict::kTaken);
  CHECK(task_of(table[row], registry) == nullptr);

  table[row].task.abandon(now, true);
  const Wanted goal = goal_of(now, table[row], inputs);
  CHECK(goal.goal == Goal::kOut);
  CHECK(goal.ask == Ask::kNothing);
}

TEST_CASE_FIXTURE(Parts, "An unclaimed server is left alone until all tasks could have claimed it") {
  Server& server = table[table.find_or_add(backend_named("shoal"), *haproxy::ServerName::parse("shoal-x-1"))];
  server.task.release(now);
  startup = Startup{now};
  CHECK(goal_of(now + 1h, server, inputs).goal == Goal::kNone);
  startup.cluster_ready_at = now;
  const Instant from = now + options.adoption_hold;
  CHECK(goal_of(from - 1ms, server, inputs).changes_at == from);
  CHECK(goal_of(from, server, inputs).goal == Goal::kOut);
  CHECK(goal_of(from, server, inputs).ask == Ask::kFloor);
  CHECK(goal_of(from + options.policy.grace, server, inputs).goal == Goal::kAbsent);
}

TEST_CASE_FIXTURE(Parts, "An unclaimed server of a key waits for etcd, not for gossip") {
  Server& server = table[table.find_or_add(backend_named("shoal"), *haproxy::ServerName::parse("shoal-etcd:a-80"))];
  options.has_keys = true;
  startup = Startup{Instant{}, Instant{}, kNever};
  CHECK(goal_of(now, server, inputs).goal == Goal::kNone);
  startup = Startup{Instant{}, kNever, now};
  CHECK(goal_of(now, server, inputs).goal == Goal::kOut);
}

}  // namespace server_goal_test
