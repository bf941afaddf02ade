// Tests the mode in which the sidecar assigns tasks to slots, the placeholder servers that a `server-template` line
// creates, instead of adding servers.
#include "harness.h"
#include "written_file.h"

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

/// Adds a free slot that still has the address 10.0.0.`number` from an earlier use.
void put_free_slot(Harness& h, int number) {
  test::FakeHaproxy::Server& slot = put_slot(h, number);
  slot.weight = 0;
  slot.admin = 1;
}

Options with_slots() {
  Options options = Harness::default_options();
  options.method = Method::kSlots;
  return options;
}

test::FakeHaproxy::Server& slot_at(Harness& h, int number) {
  return *h.haproxy().find("shoal", "shoal-" + std::to_string(number));
}

}  // namespace

TEST_CASE("Requests of a slot that nobody claims keep drained away through two reloads") {
  Harness h(with_slots());
  put_slot(h, 1).sessions = 1;
  h.run(100ms);  // The sidecar finds a busy slot without knowing its task, as it would after a restart.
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

TEST_CASE("A new sidecar keeps the line of an unknown task in a slot, but not that of a slot that it has freed") {
  Harness h(with_slots());
  WrittenFile file(h);
  put_free_slot(h, 8);
  put_free_slot(h, 9);
  h.serve("a", 1);
  REQUIRE(file.write() == "shoal-a-1");
  h.start_sidecar();
  h.run(1s);
  CHECK(file.write() == "shoal-a-1");
  h.serve("a", 1);
  h.announce("a", Harness::word(2, 1, 8081));
  h.run(1s);
  REQUIRE(h.haproxy().serving("shoal") == 1);
  CHECK(file.write() == "shoal-a-2");
}

TEST_CASE("A task that moves to another one's place takes over its slot, which serves until then") {
  Harness h(with_slots());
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
  h.run(5s);  // Task b cannot give up its old slot until the last request there has finished.
  CHECK(serves("shoal-1"));
  CHECK(!serves("shoal-2"));
  h.haproxy().find("shoal", "shoal-2")->sessions = 0;
  h.run(1s);
  CHECK(serves("shoal-1"));
  CHECK(h.standing("b").in_rotation);
  CHECK(h.standing("b").server.view() == "shoal-1");
}

TEST_CASE("The mark on an earlier start's slot does not keep out the next start at another address") {
  for (const unsigned admin : {1u, 8u}) {
    for (const bool restarts : {false, true}) {
      CAPTURE(admin);
      CAPTURE(restarts);
      Harness h(with_slots());
      put_slot(h, 1);
      put_free_slot(h, 2);
      h.serve("a", 1);
      slot_at(h, 1).admin = admin;
      h.run(6s);
      if (restarts) {
        h.start_sidecar();
        h.run(100ms);
        h.member("a", 1);
      }
      // The restarted task announces itself before gossip reports its new address.
      h.announce("a", Harness::word(2, 1));
      h.run(6s);
      CHECK(!h.standing("a", 2).in_rotation);
      h.member("a", 2);
      h.run(1s);
      CHECK(h.standing("a", 2).server.view() == "shoal-2");
      h.run(10s);
      CHECK(h.standing("a", 2).in_rotation);
      // The task has left slot 1's address. A drained slot (admin 8) would still send sticky clients there, so the
      // sidecar puts the slot into maintenance (admin 1).
      CHECK(slot_at(h, 1).admin == 1);
      CHECK(slot_at(h, 1).weight > 0);
    }
  }
}

TEST_CASE("The mark on a task's own slot keeps it out when it moves") {
  Harness h(with_slots());
  put_slot(h, 1);
  put_free_slot(h, 2);
  h.serve("a", 1);
  h.run(6s);
  slot_at(h, 1).admin = 1;
  h.run(6s);
  h.member("a", 2);
  h.run(1min);
  CHECK(h.haproxy().serving("shoal") == 0);
}

TEST_CASE("A task that moved while no sidecar ran is not drained before the slot at its last address is") {
  // An earlier run of the sidecar may already have given the task a second slot, at its new address.
  for (const bool has_second_slot : {false, true}) {
    CAPTURE(has_second_slot);
    Harness h(with_slots());
    put_slot(h, 1).sessions = 1;
    if (has_second_slot) put_slot(h, 2);
    h.run(100ms);
    h.cluster_ready();
    h.member("a", 2);
    h.depart("a", 1, 2);
    h.run(2min);
    CHECK(h.haproxy().serving("shoal") == 0);
    CHECK(h.standing("a").out);
    CHECK(!h.standing("a").drained);
    slot_at(h, 1).sessions = 0;
    h.run(6s);
    CHECK(h.standing("a").drained);
  }
}

TEST_CASE("Nor before an old process has ended that slot's requests") {
  Harness h(with_slots());
  put_slot(h, 1).sessions = 1;
  h.run(100ms);
  h.haproxy().reload();
  // Give the new HAProxy process only slot 2. If it also had slot 1, the sidecar would restore that slot's state from
  // before the reload, and the slot would get new requests.
  put_free_slot(h, 2);
  h.run(1s);
  h.member("a", 2);
  h.depart("a", 1, 2);
  h.run(1s);
  CHECK(!h.standing("a").drained);
  h.haproxy().find_old("shoal", "shoal-1")->sessions = 0;
  h.run(6s);
  CHECK(h.standing("a").drained);
}

TEST_CASE("A departing task waits for no slot that is claimed, is marked, or has another port") {
  Harness h(with_slots());
  put_slot(h, 1).sessions = 1;
  put_slot(h, 2).admin = 8;
  put_slot(h, 3).port = 9090;
  put_slot(h, 4);
  h.run(100ms);
  h.member("a", 4);
  h.depart("a", 1, 2);
  h.run(1s);
  CHECK(!h.standing("a").drained);
  h.serve("b", 1);
  CHECK(h.standing("a").drained);
}

}  // namespace core_slots_test
