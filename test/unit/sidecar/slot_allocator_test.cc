#include "sidecar/runtime/slot_allocator.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace slot_allocator_test {

using namespace shoal;
using namespace shoal::sidecar;

using Assignment = SlotAllocator::Assignment;

struct Fixture : Parts {
  /// Simulates reading an HAProxy server list in which `row` is the only slot (a placeholder server from
  /// `server-template`). Returns the index of the matching entry in `table`, or ServerTable::kNone.
  std::uint32_t read(haproxy::ServerRow row) {
    row.server = "shoal-1";
    slots.begin_table();
    REQUIRE(slots.on_row(backend_named("shoal"), row));
    slots.end_table(report);
    match = slots.match(now, 0);
    if (match.row != ServerTable::kNone) table[match.row].observe(now, row);
    return match.row;
  }
  static haproxy::ServerRow fresh() {
    haproxy::ServerRow row = shown_at(0, 1, 1);
    row.address = *Endpoint::parse("127.0.0.1:1");
    row.configured_weight = 1;
    return row;
  }

  DrainPoller drains{inputs, table};
  SlotAllocator slots{inputs, table, drains, schedule};
  SlotAllocator::Match match;
};

TEST_CASE_FIXTURE(Fixture, "A slot goes to the next task only when it has been drained") {
  bool is_drained = false;
  SUBCASE("drained") { is_drained = true; }
  SUBCASE("not drained") {}
  CHECK(read(fresh()) == ServerTable::kNone);
  const std::uint32_t first = add_row(1);
  const std::uint32_t second = add_row(2);
  REQUIRE(slots.assign(now, first) == Assignment::kAssigned);
  CHECK(name_in_haproxy(table[first], "shoal-").view() == "shoal-1");
  CHECK(slots.assign(now, second) == Assignment::kNoSlot);
  CHECK(slots.why_no_slot(table[second]).view().starts_with("all 1 slots of the backend `shoal` are taken"));
  CHECK(read(shown_at(1)) == first);
  CHECK(read(shown_at(1, 1, 0)) == first);
  if (is_drained) table[first].observe_drained();
  finish_planning();
  slots.release(now, table[first]);
  CHECK(schedule.has_work());
  CHECK((slots.assign(now, second) == Assignment::kAssigned) == is_drained);
}

TEST_CASE_FIXTURE(Fixture, "An address that HAProxy has accepted is waited for, but not for long") {
  read(fresh());
  const std::uint32_t row = add_row(1);
  REQUIRE(slots.assign(now, row) == Assignment::kAssigned);
  slots.on_address_accepted(now, table[row]);
  read(fresh());
  CHECK(match.is_address_pending);
  CHECK(table[row].slot.exists());
  now += 2s;
  read(fresh());
  CHECK(!match.is_address_pending);
  CHECK(!table[row].slot.exists());
}

TEST_CASE_FIXTURE(Fixture, "A slot that serves before its task is known is found by its address") {
  const std::uint32_t unclaimed = read(shown_at(1));
  REQUIRE(unclaimed != ServerTable::kNone);
  CHECK(slots.find_orphan(add_task(2)) == SlotTable::kNone);
  const std::uint32_t row = add_row(1);
  REQUIRE(slots.find_orphan(table[row].task.record()) == 0);
  slots.adopt(now, 0, row);
  CHECK(table[row].observed().in_rotation());
  CHECK(!table[unclaimed].used);
}

TEST_CASE_FIXTURE(Fixture, "A backend that refuses dynamic servers is filled by slots, with their own weight") {
  const haproxy::Traits& traits = haproxy::traits_of("2.6.12");
  read(fresh());
  Server& server = table[add_row(1)];
  CHECK(!slots.uses_slots(server.backend_number, traits));
  CHECK(slots.on_static_balance(server, 1, traits, "", report));
  CHECK(slots.uses_slots(server.backend_number, traits));
  REQUIRE(slots.assign(now, table.find("shoal", server.name.view())) == Assignment::kAssigned);
  CHECK(slots.allowed_weight(server, 100) == 1);
  CHECK(slots.allowed_weight(server, 0) == 0);
  CHECK(!slots.on_static_balance(table[add_row(2, "other")], 2, traits, "", report));
  CHECK(!slots.may_take_servers("other"));
}

TEST_CASE_FIXTURE(Fixture, "A refused weight is tried again at once, unless it was the configured one") {
  read(fresh());
  const std::uint32_t row = add_row(1);
  CHECK(!slots.on_fixed_weights(table[row], 1));
  REQUIRE(slots.assign(now, row) == Assignment::kAssigned);
  CHECK(slots.on_fixed_weights(table[row], 1));
  CHECK(slots.allowed_weight(table[row], 100) == 1);
  Rng rng(1);
  table[row].retry.on_step(now, Step::kSetWeight, 2, {rng, 1s, 1s, 1s});
  CHECK(!slots.on_fixed_weights(table[row], 2));
}

TEST_CASE_FIXTURE(Fixture, "A server's own line replaces its slot, and keeps the weight that it was loaded with") {
  read(fresh());
  const std::uint32_t row = add_row(1);
  REQUIRE(slots.assign(now, row) == Assignment::kAssigned);
  haproxy::ServerRow line = shown_at(1);
  line.configured_weight = 64;
  slots.on_own_line(now, table[row]);
  table[row].observe(now, line);
  CHECK(name_in_haproxy(table[row], "shoal-") == table[row].name);
  CHECK(slots.slots()[0].is_free());
  CHECK(slots.on_fixed_weights(table[row], 1));
  CHECK(slots.allowed_weight(table[row], 100) == 64);

  // A slot that serves at the same address, as a state file can leave it, is not kept for a task to claim.
  const std::uint32_t duplicate = read(shown_at(1));
  REQUIRE(duplicate != ServerTable::kNone);
  CHECK(duplicate != row);
  CHECK(table[duplicate].task.is_superseded());
}

}  // namespace slot_allocator_test
