#include "sidecar/runtime/queue_drains.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace queue_drains_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Leaving : DecidingParts {
  Leaving() {
    backends.on_configuration("# pxname,svname,iid,cookie,mode,algo,\nshoal,BACKEND,3,,http,roundrobin,\n", report);
    announce::Departure departure;
    departure.port = 8080;
    departure.generation = {1, 2};
    REQUIRE(registry.on_departure(now, "t1", departure) == WordVerdict::kTaken);
  }
  bool stays() {
    decide_all();
    return queues.delays(now, table[row], Step::kTakeOut);
  }
  void count(int queued, int started, int retries = 0) {
    const std::string reply = "# pxname,svname,qcur,scur,stot,wretr,\nshoal,shoal-t1-1,0,1," + std::to_string(started) +
                              "," + std::to_string(retries) + ",\nshoal,BACKEND," + std::to_string(queued) +
                              ",9,99,0,\n";
    queues.on_reply(now, table[row].backend_number, reply, report);
  }

  std::uint32_t row = add_serving(1);
  DrainPoller drains{inputs, table};
  SlotAllocator allocator{inputs, table, drains, schedule};
  Adoption adoption{inputs, table};
  OldProcesses old{inputs, table};
  TableReader reader{inputs, table, backends, allocator, adoption, drains, rotation, old};
  QueueDrains queues{inputs, table, backends, reader, schedule};
};

TEST_CASE_FIXTURE(Leaving, "A server that is not the last leaves without a look at the queue") {
  add_serving(2);
  CHECK(!stays());
  CHECK(queues.next_deadline() == kNever);
}

TEST_CASE_FIXTURE(Leaving, "The last server stays for the queue, until") {
  REQUIRE(stays());
  queues.add_polls(now, session);
  CHECK(send() == std::vector<std::string>{"show stat 3 6 -1"});
  count(3, 10);
  count(5, 12);
  REQUIRE(stays());
  CHECK(queues.requests_left(table[row]) == 6);
  SUBCASE("it is empty") { count(0, 12); }
  SUBCASE("only later requests are left") { count(5, 13); }
  SUBCASE("a connection fails") { count(5, 12, 1); }
  SUBCASE("its task fails") { set_status(1, MemberStatus::kFailed); }
  SUBCASE("another server comes") {
    add_serving(2);
    count(5, 12);
  }
  SUBCASE("a minute has passed") {
    now += 1min;
    count(5, 12);
  }
  CHECK(!stays());
  CHECK(queues.requests_left(table[row]) == 0);
}

}  // namespace queue_drains_test
