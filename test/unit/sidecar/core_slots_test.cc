// Servers that stand in slots of a `server-template`.
#include "harness.h"

namespace core_slots_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

test::FakeHaproxy::Server& put_slot(Harness& h, int number) {
  test::FakeHaproxy::Server slot;
  slot.name = "shoal-" + std::to_string(number);
  slot.id = static_cast<std::uint32_t>(number);
  slot.addr = "10.0.0." + std::to_string(number);
  slot.port = 8080;
  slot.weight = 1;
  slot.admin = 0;
  return h.haproxy().put("shoal", slot);
}

}  // namespace

TEST_CASE("Requests of a slot that nobody claims keep drained away through two reloads") {
  Options options = Harness::default_options();
  options.method = Method::kSlots;
  Harness h(options);
  put_slot(h, 1).sessions = 1;
  h.run(100ms);  // As after a restart of the sidecar.
  for (int i = 0; i < 2; ++i) {
    h.haproxy().reload();
    h.run(200ms);
  }
  h.member("a", 1);
  h.depart("a", 1, 2);
  h.run(1s);
  CHECK(h.standing("a").in_flight == 1);
  CHECK(!h.standing("a").drained);
}

TEST_CASE("A task that moves to another one's place takes over its slot, which serves until then") {
  Options options = Harness::default_options();
  options.method = Method::kSlots;
  Harness h(options);
  put_slot(h, 1);
  put_slot(h, 2);
  h.serve("a", 1);
  h.serve("b", 2);
  REQUIRE(h.standing("b").server.view() == "shoal-2");
  const auto serves = [&h](std::string_view slot) {
    return test::FakeHaproxy::serves(*h.haproxy().find("shoal", slot));
  };
  h.haproxy().find("shoal", "shoal-2")->sessions = 1;
  h.member("b", 1);
  h.run(5s);  // Its own slot is not free for another address before its last request has ended.
  CHECK(serves("shoal-1"));
  CHECK(!serves("shoal-2"));
  h.haproxy().find("shoal", "shoal-2")->sessions = 0;
  h.run(1s);
  CHECK(serves("shoal-1"));
  CHECK(h.standing("b").in_rotation);
  CHECK(h.standing("b").server.view() == "shoal-1");
}

}  // namespace core_slots_test
