#include "sidecar/runtime/table_reader.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace table_reader_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture : DecidingParts {
  TableReader::Result read() {
    batch.query_table();
    send();
    return reader.read_table(now, replies.at(0), report);
  }

  DrainPoller drains{inputs, table};
  SlotAllocator allocator{inputs, table, drains, schedule};
  Adoption adoption{inputs, table};
  OldProcesses old{inputs, table};
  TableReader reader{inputs, table, backends, allocator, adoption, drains, rotation, old};
};

TEST_CASE_FIXTURE(Fixture, "A server's row follows HAProxy's table, and each transition is logged once") {
  const std::uint32_t record = add_task(1);
  test::FakeHaproxy::Server& shown = haproxy.put("shoal", {"shoal-t1-1", "10.0.0.1", 8080, 7, 0, false, 100});
  read();
  read();
  const std::uint32_t row = table.find("shoal", "shoal-t1-1");
  REQUIRE(row != ServerTable::kNone);
  CHECK(table[row].task.record() == record);
  CHECK(logged(EventKind::kServerInRotation) == 1);
  shown.admin = 1;
  shown.weight = 0;
  read();
  read();
  CHECK(logged(EventKind::kServerOut) == 1);
  CHECK(drains.next_deadline() == now);

  haproxy.add_backend("shoal").servers.clear();
  read();
  CHECK(table[row].used);  // HAProxy has lost the server, but its row stays while the task is alive.
  set_status(1, MemberStatus::kLeft);
  read();
  CHECK(!table[row].used);
}

TEST_CASE_FIXTURE(Fixture, "A reply that is no table removes nothing") {
  const std::uint32_t row = add_serving(1);
  CHECK(reader.read_table(now, "Permission denied\n", report) == TableReader::Result::kMalformed);
  CHECK(!reader.read_row(now, row, "Permission denied\n", report));
  CHECK(table[row].observed().in_rotation());
}

}  // namespace table_reader_test
