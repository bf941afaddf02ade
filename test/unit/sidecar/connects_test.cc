#include "sidecar/tasks/connects.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

namespace connects_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

constexpr auto kComing = Connect::Before::kComing;
constexpr auto kLeaving = Connect::Before::kLeaving;

struct Asked {
  Instant now{};
  Connects connects{200};
  FixedVector<Connect> out{Connects::kOpenMax};

  static Endpoint place(std::uint16_t port) { return Endpoint{IpAddress::v4(10, 0, 0, 1), port}; }
  std::uint64_t ask(Connect::Before before, std::uint16_t port, Connects::Asker asker = {}) {
    return connects.ask(before, asker, place(port));
  }
  /// Starts as many queued connection attempts as the limit allows, and returns their ports.
  std::vector<int> begin() {
    while (const auto next = connects.next()) connects.begin(now, *next, out);
    std::vector<int> ports;
    for (const Connect& connect : out) ports.push_back(connect.place.port);
    out.clear();
    return ports;
  }
};

}  // namespace

TEST_CASE("A place is connected to once for all who ask before that begins, and again for who asks later") {
  Asked a;
  const std::uint64_t first = a.ask(kLeaving, 80, {1, 0});
  CHECK(a.connects.ask(kLeaving, {7, 1}, *Endpoint::parse("[::ffff:10.0.0.1]:80")) == first);
  CHECK(a.ask(kLeaving, 80, {1, 0}) == first);  // The same caller repeats its request.
  CHECK(a.ask(kLeaving, 81, {2, 0}) != first);
  CHECK(a.begin() == std::vector{80, 81});
  const std::uint64_t later = a.ask(kLeaving, 80, {3, 0});
  CHECK(later != first);
  CHECK(a.begin() == std::vector{80});

  const auto question = a.connects.take(first);
  REQUIRE(question);
  REQUIRE(question->askers.size() == 2);
  CHECK(question->askers[0] == Connects::Asker{1, 0});
  CHECK(question->askers[1] == Connects::Asker{7, 1});
  CHECK_FALSE(a.connects.take(first));
  REQUIRE(a.connects.take(later));
}

TEST_CASE("Neither the places of servers that come nor those of servers that leave keep the others waiting") {
  for (const auto& [storm, other] : {std::pair{kComing, kLeaving}, std::pair{kLeaving, kComing}}) {
    Asked a;
    std::vector<std::uint64_t> ids;
    for (std::uint16_t port = 1; port <= 200; ++port) ids.push_back(a.ask(storm, port));
    CHECK(a.ask(storm, 201) == 0);  // The queue holds 200 attempts, so ask() rejects this one by returning 0.
    CHECK(a.begin().size() == 64);
    CHECK(a.ask(other, 1000) != 0);  // kComing and kLeaving attempts have separate queues.
    CHECK(a.begin() == std::vector{1000});
    // When one attempt finishes, the oldest queued attempt starts.
    REQUIRE(a.connects.take(ids[5]));
    CHECK(a.begin() == std::vector{65});
  }
}

TEST_CASE("A question that nobody waits for any more takes nobody's turn") {
  Asked a;
  const std::uint64_t first = a.ask(kComing, 80);
  REQUIRE(a.connects.next()->connect.id == first);  // Calling next() without begin() discards the attempt.
  CHECK(a.begin().empty());
  CHECK_FALSE(a.connects.take(first));
  CHECK(a.connects.next_deadline() == kNever);
}

TEST_CASE("A connect that is never answered is over a second after its deadline, the oldest first") {
  Asked a;
  const std::uint64_t first = a.ask(kLeaving, 80);
  CHECK(a.begin().size() == 1);
  a.now += 500ms;
  const std::uint64_t second = a.ask(kComing, 80);
  CHECK(a.begin().size() == 1);
  CHECK(a.connects.next_deadline() == Instant{} + 2s);
  CHECK_FALSE(a.connects.take_overdue(Instant{} + 1999ms));
  CHECK(a.connects.take_overdue(Instant{} + 2s)->connect.id == first);
  CHECK_FALSE(a.connects.take_overdue(Instant{} + 2s));
  CHECK(a.connects.take_overdue(Instant{} + 3s)->connect.id == second);
  CHECK(a.connects.next_deadline() == kNever);
}

}  // namespace connects_test
