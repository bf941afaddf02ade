#include "admin/event_ring.h"

#include <doctest/doctest.h>

#include <string>

#include "base/rng.h"

namespace event_ring_test {

using namespace shoal;
using namespace shoal::admin;

namespace {

std::string event(std::uint64_t number) { return "{\"n\":" + std::to_string(number) + "}"; }

}  // namespace

TEST_CASE("events are told from a number on, and which one is next") {
  EventRing ring(4096);
  CHECK(ring.to_json(0) == R"({"events":[],"next":1,"missed":0})");
  for (std::uint64_t i = 1; i <= 3; ++i) ring.add(event(i));
  CHECK(ring.to_json(0) == R"({"events":[{"n":1},{"n":2},{"n":3}],"next":4,"missed":0})");
  CHECK(ring.to_json(3) == R"({"events":[{"n":3}],"next":4,"missed":0})");
  CHECK(ring.to_json(4) == R"({"events":[],"next":4,"missed":0})");
  // A request for an event beyond `next` must come from a client that last polled before shoal restarted, so the client
  // receives all stored events.
  CHECK(ring.to_json(5) == ring.to_json(0));
}

TEST_CASE("of a flood the last ones stay, and who asks is told how many it has missed") {
  Rng rng(7);
  EventRing ring(4096);
  std::uint64_t count = 0;
  for (int round = 0; round < 2000; ++round) {
    const std::uint64_t number = ++count;
    std::string line = event(number);
    line.insert(line.size() - 1, ",\"text\":\"" + std::string(rng.below(300), 'x') + "\"");
    ring.add(line);
    const std::string last = ring.to_json(number);
    REQUIRE(last == "{\"events\":[" + line + "],\"next\":" + std::to_string(number + 1) + ",\"missed\":0}");
  }
  const std::string all = ring.to_json(0);
  CHECK(all.size() < 4096 + 64);
  CHECK(all.size() > 2048);
  const std::uint64_t oldest = std::stoull(all.substr(all.find("{\"n\":") + 5));
  CHECK(ring.to_json(1).find("\"missed\":" + std::to_string(oldest - 1) + "}") != std::string::npos);
}

}  // namespace event_ring_test
