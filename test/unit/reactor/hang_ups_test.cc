#include "reactor/net/hang_ups.h"

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <vector>

#include "test_loop.h"

namespace shoal::reactor::hang_ups_test {
namespace {

std::array<OwnedFd, 2> pair_of_sockets() {
  std::array<int, 2> ends{};
  REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) == 0);
  return {OwnedFd(ends[0]), OwnedFd(ends[1])};
}

struct Fixture {
  TestLoop t;
  std::vector<HangUps::Id> ended;
  std::vector<std::uint32_t> whose;
  HangUps hang_ups{t.loop, 100, [this](HangUps::Id id, std::uint32_t its) {
                     ended.push_back(id);
                     whose.push_back(its);
                   }};
};

TEST_CASE("hang-ups: a connection that its peer closes is told once, and no other") {
  Fixture f;
  auto [near, far] = pair_of_sockets();
  auto [other_near, other_far] = pair_of_sockets();
  const HangUps::Id id = f.hang_ups.add(std::move(near), 7);
  const HangUps::Id other = f.hang_ups.add(std::move(other_near), 8);
  REQUIRE(id != 0);
  REQUIRE(other != id);
  CHECK(f.hang_ups.size() == 2);
  f.t.run_for(20ms);
  CHECK(f.ended.empty());
  far.reset();
  REQUIRE(f.t.run_until([&f] { return !f.ended.empty(); }));
  f.t.run_for(20ms);
  CHECK(f.ended == std::vector<HangUps::Id>{id});
  CHECK(f.whose == std::vector<std::uint32_t>{7});
  CHECK(f.hang_ups.size() == 1);
}

TEST_CASE("hang-ups: one that was ended here is closed and not told; its place gets another id") {
  Fixture f;
  auto [near, far] = pair_of_sockets();
  const HangUps::Id id = f.hang_ups.add(std::move(near), 7);
  f.hang_ups.end(id);
  f.hang_ups.end(id);
  CHECK(f.hang_ups.size() == 0);
  char byte = 0;
  CHECK(::recv(far.get(), &byte, 1, 0) == 0);
  auto [next_near, next_far] = pair_of_sockets();
  const HangUps::Id next = f.hang_ups.add(std::move(next_near), 9);
  CHECK(next != 0);
  CHECK(next != id);
  f.hang_ups.end(id);  // A stale id must not close the new connection.
  CHECK(f.hang_ups.size() == 1);
  f.t.run_for(20ms);
  CHECK(f.ended.empty());
}

TEST_CASE("hang-ups: a peer that speaks ends its connection, too") {
  Fixture f;
  auto [near, far] = pair_of_sockets();
  const HangUps::Id id = f.hang_ups.add(std::move(near), 7);
  REQUIRE(::send(far.get(), "x", 1, MSG_NOSIGNAL) == 1);
  REQUIRE(f.t.run_until([&f] { return !f.ended.empty(); }));
  CHECK(f.ended == std::vector<HangUps::Id>{id});
}

TEST_CASE("hang-ups: all of a hundred that end at once are told, and then there is room again") {
  Fixture f;
  std::vector<OwnedFd> far;
  for (std::size_t i = 0; i < f.hang_ups.capacity(); ++i) {
    auto [near, peer] = pair_of_sockets();
    REQUIRE(f.hang_ups.add(std::move(near), 1) != 0);
    far.push_back(std::move(peer));
  }
  auto [near, peer] = pair_of_sockets();
  CHECK(f.hang_ups.add(std::move(near), 1) == 0);
  far.clear();
  REQUIRE(f.t.run_until([&f] { return f.ended.size() == 100; }));
  CHECK(f.hang_ups.size() == 0);
  auto [again, again_far] = pair_of_sockets();
  CHECK(f.hang_ups.add(std::move(again), 1) != 0);
}

}  // namespace
}  // namespace shoal::reactor::hang_ups_test
