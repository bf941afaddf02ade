#include "haproxy/server_id.h"

#include <doctest/doctest.h>

#include <set>

namespace shoal::haproxy::server_id_test {

namespace {
Endpoint at_port(std::uint16_t port) { return {IpAddress::v4(10, 0, 0, 1), port}; }
/// Returns the value from which HAProxy derives a server's points on its consistent-hash ring.
std::uint32_t position(const ServerId& id) { return id.value() * 4096U; }
}  // namespace

TEST_CASE("The id follows the endpoint, and is kept as long as that stays") {
  ServerId id;
  CHECK(id.value() == 0);
  id.set_endpoint(at_port(80));
  CHECK(id.value() == ServerId(at_port(80)).value());
  id.on_taken(true);
  id.set_endpoint(at_port(80));
  CHECK(id.value() != ServerId(at_port(80)).value());
  id.set_endpoint(at_port(81));
  CHECK(id.value() == ServerId(at_port(81)).value());
}

TEST_CASE("A successor has its predecessor's position, and a stranger another") {
  ServerId id(at_port(80));
  const std::uint32_t first = position(id);
  id.on_taken(true);
  CHECK(position(id) == first);
  id.on_taken(false);
  CHECK(position(id) != first);
}

TEST_CASE("A long line of successors keeps one position, each with another id than its predecessor") {
  ServerId id(at_port(80));
  const std::uint32_t first = position(id);
  for (int i = 0; i < 5000; ++i) {
    const std::uint32_t predecessor = id.value();
    id.follow(predecessor);
    REQUIRE((position(id) == first && id.value() != predecessor && id.value() <= 0x7fffffff));
  }
}

TEST_CASE("However often it is taken, the next id is a new one that HAProxy accepts") {
  for (const bool by_same_endpoint : {true, false}) {
    ServerId id(at_port(80));
    std::set<std::uint32_t> seen;
    for (int i = 0; i < 5000; ++i, id.on_taken(by_same_endpoint)) seen.insert(id.value());
    CHECK(seen.size() == 5000);
    CHECK(*seen.begin() > 0);
    CHECK(*seen.rbegin() <= 0x7fffffff);
  }
}

}  // namespace shoal::haproxy::server_id_test
