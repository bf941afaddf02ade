#include "sidecar/rotation/adoption.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace adoption_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture : Parts {
  std::uint32_t read(std::string_view name, std::uint32_t host) {
    haproxy::ServerRow shown = shown_at(host);
    shown.backend = "shoal";
    shown.server = name;
    adoption.begin_table();
    const std::uint32_t row = adoption.on_row(shown, report);
    adoption.end_table();
    if (row != ServerTable::kNone) table[row].observe(now, shown);
    return row;
  }

  Adoption adoption{inputs, table};
  std::uint32_t ours = add_row(1);
};

TEST_CASE_FIXTURE(Fixture, "A foreign server at a task's address is reported once, and left alone") {
  CHECK(read("elsewhere", 2) == ServerTable::kNone);
  CHECK(adoption.strangers().empty());
  CHECK(read("legacy", 1) == ServerTable::kNone);
  CHECK(read("legacy", 1) == ServerTable::kNone);
  CHECK(adoption.strangers().size() == 1);
  CHECK(logged(EventKind::kForeignServer) == 1);
}

TEST_CASE_FIXTURE(Fixture, "An adopted server goes when the task's own serves, and counts for its drain") {
  options.adopt.emplace_back("leg*");
  const std::uint32_t row = read("legacy", 1);
  REQUIRE(row != ServerTable::kNone);
  adoption.update(now, table[row], report);
  CHECK(decide_alone(candidate(now, table[row])).goal == Goal::kNone);
  table[ours].observe(now, shown_at(1));
  adoption.update(now, table[row], report);
  CHECK(decide_alone(candidate(now, table[row])).goal == Goal::kAbsent);
  CHECK(logged(EventKind::kForeignTaken) == 1);
  announce::Standing status;
  status.out = status.drained = true;
  adoption.add_to_status(task_in(ours), status);
  CHECK(!status.out);
  CHECK(!status.drained);
}

}  // namespace adoption_test
