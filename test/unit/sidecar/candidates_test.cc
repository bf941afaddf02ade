#include "sidecar/rotation/candidates.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace candidates_test {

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
  const Decision goal = decide_alone(candidate(now, table[row]));
  CHECK(goal.goal == Goal::kOut);
  CHECK(goal.hold == Hold::kNone);
}

TEST_CASE_FIXTURE(Parts, "An unclaimed server is left alone until all tasks could have claimed it") {
  Server& server = table[table.find_or_add(backend_named("shoal"), *haproxy::ServerName::parse("shoal-x-1"))];
  server.task.release(now);
  startup = Startup{now};
  CHECK(decide_alone(candidate(now + 1h, server)).goal == Goal::kNone);
  startup.cluster_ready_at = now;
  const Instant from = now + options.adoption_hold;
  CHECK(candidate(from - 1ms, server).changes_at == from);
  CHECK(decide_alone(candidate(from, server)).goal == Goal::kOut);
  CHECK(candidate(from, server).suspicion == Suspicion::kLost);
  CHECK(candidate(from + options.policy.grace, server).expiry == Expiry::kGraceOver);
}

TEST_CASE_FIXTURE(Parts, "An unclaimed server of a key waits for etcd, not for gossip") {
  Server& server = table[table.find_or_add(backend_named("shoal"), *haproxy::ServerName::parse("shoal-etcd:a-80"))];
  options.has_keys = true;
  startup = Startup{Instant{}, Instant{}, kNever};
  CHECK(decide_alone(candidate(now, server)).goal == Goal::kNone);
  startup = Startup{Instant{}, kNever, now};
  CHECK(decide_alone(candidate(now, server)).goal == Goal::kOut);
}

TEST_CASE_FIXTURE(Parts, "If tokens are required, an unclaimed server is closed unless it may be that of an etcd key") {
  const auto intent_of = [this](std::string_view name) {
    return candidate(now, table[table.find_or_add(backend_named("shoal"), *haproxy::ServerName::parse(name))]).intent;
  };
  options.has_keys = true;
  CHECK(intent_of("shoal-x-1") == Intent::kServe);
  options.policy.requires_tokens = true;
  CHECK(intent_of("shoal-x-1") == Intent::kClose);
  CHECK(intent_of("shoal-etcd:a-80") == Intent::kServe);
}

}  // namespace candidates_test
