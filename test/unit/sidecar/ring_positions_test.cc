#include "sidecar/runtime/ring_positions.h"

#include <doctest/doctest.h>

#include <map>
#include <tuple>
#include <utility>

#include "parts.h"

namespace ring_positions_test {

using namespace shoal;
using namespace shoal::sidecar;

std::uint32_t hashed_position(std::uint32_t host) { return haproxy::ServerId(endpoint_number(host)).value(); }

/// Returns two host numbers whose addresses hash to the same position on HAProxy's consistent-hash ring.
std::pair<std::uint32_t, std::uint32_t> colliding_hosts() {
  std::map<std::uint32_t, std::uint32_t> hosts;
  for (std::uint32_t host = 1;; ++host) {
    const auto [other, is_new] = hosts.emplace(hashed_position(host), host);
    if (!is_new) return {other->second, host};
  }
}

struct Fixture : Parts {
  Fixture() { std::tie(first, second) = colliding_hosts(); }

  std::uint32_t chosen_for(std::uint32_t row) {
    positions.choose_id(row);
    return table[row].preferred_id();
  }
  void show(std::uint32_t row, std::uint32_t host, std::uint32_t id) {
    haproxy::ServerRow shown = shown_at(host);
    shown.id = id;
    table[row].observe(now, shown);
  }

  RingPositions positions{table, registry};
  std::uint32_t first = 0;
  std::uint32_t second = 0;
};

TEST_CASE_FIXTURE(Fixture, "Of two endpoints with one position the later gets another, and both keep theirs") {
  const std::uint32_t rows[] = {add_row(first), add_row(second)};
  CHECK(chosen_for(rows[0]) == hashed_position(first));
  CHECK(chosen_for(rows[1]) == hashed_position(first) + 1);
  positions.on_reconnect();
  CHECK(chosen_for(rows[1]) == hashed_position(first) + 1);
  CHECK(chosen_for(rows[0]) == hashed_position(first));
}

TEST_CASE_FIXTURE(Fixture, "Each backend has a ring of its own") {
  CHECK(chosen_for(add_row(first, "web")) == chosen_for(add_row(second, "api")));
}

TEST_CASE_FIXTURE(Fixture, "A server that an earlier sidecar added holds its position, whatever its id's high bits") {
  static_cast<void>(chosen_for(add_row(first + 1)));
  show(add_row(first), first, hashed_position(first) + (3U << 20U));
  positions.on_reconnect();
  CHECK(chosen_for(add_row(second)) == hashed_position(first) + 1);
}

TEST_CASE_FIXTURE(Fixture, "A position is free again when its server has gone") {
  const std::uint32_t row = add_row(first);
  static_cast<void>(chosen_for(row));
  table.erase(row);
  CHECK(chosen_for(add_row(second)) == hashed_position(first));
}

TEST_CASE_FIXTURE(Fixture, "A restarted task shares its predecessor's position, and holds it after that has gone") {
  const std::uint32_t predecessor = table.find_or_add(backend_named("shoal"), *haproxy::ServerName::parse("shoal-old"));
  show(predecessor, first, hashed_position(first));
  CHECK(chosen_for(add_row(first)) == hashed_position(first) + (1U << 20U));
  table.erase(predecessor);
  CHECK(chosen_for(add_row(second)) == hashed_position(first) + 1);
}

TEST_CASE_FIXTURE(Fixture, "A row that outlasts its task and a reload does not push the successor off its position") {
  const std::uint32_t predecessor = table.find_or_add(backend_named("shoal"), *haproxy::ServerName::parse("shoal-old"));
  table[predecessor].retry.set_id(haproxy::ServerId(endpoint_number(first)));
  CHECK(chosen_for(add_row(first)) == hashed_position(first));
}

TEST_CASE_FIXTURE(Fixture, "Positions stay apart after more servers have come and gone than the index holds") {
  static_cast<void>(chosen_for(add_row(first)));
  const std::uint32_t record = add_task(second + 1);
  announce::Announcement announcement = *registry[record].announcement;
  for (announcement.port = 1; announcement.port < 3 * table.capacity(); ++announcement.port) {
    ++announcement.generation.seq;
    REQUIRE(registry.on_announcement(now, registry[record].node, announcement) == WordVerdict::kTaken);
    const std::uint32_t row = table.find_or_add(backend_named("shoal"), registry[record].server);
    table.claim(row, record);
    CHECK(chosen_for(row) != hashed_position(first));
    table.erase(row);
  }
  CHECK(chosen_for(add_row(second)) == hashed_position(first) + 1);
}

}  // namespace ring_positions_test
