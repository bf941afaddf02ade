#include "sidecar/tasks/shared_failure.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace shoal::sidecar::shared_failure_test {

struct Failing : Parts {
  void add_failing(std::uint32_t host, std::string_view backend = "shoal") {
    const TaskRecord& task = registry[add_task(host, backend)];
    announce::Announcement unready = *task.announcement;
    unready.state = announce::TaskState::kUnready;
    ++unready.generation.seq;
    REQUIRE(registry.on_announcement(now, task.node, unready) == WordVerdict::kTaken);
  }
  void add_failing_key(std::string_view node, std::uint32_t host) {
    const std::uint32_t record = registry.on_member(now, node, endpoint_number(host).addr, MemberStatus::kAlive);
    REQUIRE(registry.on_announcement(now, node, {.port = 8080, .pool = announce::PoolName("shoal")}) ==
            WordVerdict::kTaken);
    registry.on_member(now, node, endpoint_number(host).addr, MemberStatus::kFailed);
    registry[record].has_failing_flag = true;
  }
};

TEST_CASE_FIXTURE(Failing, "A failure is shared if most workers of one backend have it") {
  add_failing(1);
  add_failing(2, "other");
  CHECK(find_shared_failures(registry).empty());
  add_failing(3);
  add_task(4);
  CHECK(find_shared_failures(registry).size() == 2);
  add_task(5);
  CHECK(find_shared_failures(registry).empty());
  set_status(5, MemberStatus::kLeft);
  CHECK(find_shared_failures(registry).size() == 2);
}

TEST_CASE_FIXTURE(Failing, "A task that uses gossip and etcd does not share a failure with itself") {
  add_failing(1);
  add_failing_key("etcd:t1", 1);
  CHECK(find_shared_failures(registry).empty());
  add_failing_key("etcd:t2", 2);
  CHECK(find_shared_failures(registry).size() == 2);
}

}  // namespace shoal::sidecar::shared_failure_test
