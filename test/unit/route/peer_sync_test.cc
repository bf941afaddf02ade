#include "route/peer_sync.h"

#include <doctest/doctest.h>

#include "route/route_map.h"
#include "support/allocation_counter.h"
#include "support/cpu_time.h"

namespace shoal::route::peer_sync_test {
namespace {

struct Peer {
  explicit Peer(std::uint64_t seed) : sync(router, Rng(seed)) { router.set_knowledge({true, true}); }

  Router router;
  PeerSync sync;
};

struct Pair {
  Pair() { asker.sync.on_sidecar(now, "other", true); }

  /// Delivers the requests of `asker` to `asked`, and the responses back, until no more requests are due. Returns the
  /// number of requests.
  std::size_t ask(Peer& asked) {
    std::size_t requests = 0;
    while (const auto request = asker.sync.poll(now)) {
      const Page page = asked.sync.answer(now, "asker", request->page);
      REQUIRE(page.entries.size() <= Page::kSizeMax);
      asker.sync.on_answer(now, 0, "other", &page);
      asker.router.set_knowledge({!asker.sync.is_catching_up(), true});
      if (asker.router.needs_review()) static_cast<void>(asker.router.review(0));
      SHOAL_ASSERT(++requests < 100'000);
    }
    return requests;
  }
  /// Advances the clock to the next request of `asker` and responds with `page`; null means no response. Returns the
  /// delay until the following request.
  Duration reply(const Page* page) {
    now = asker.sync.next_deadline();
    REQUIRE(asker.sync.poll(now).has_value());
    asker.sync.on_answer(now, 0, "other", page);
    return asker.sync.next_deadline() - now;
  }

  Instant now{};
  Peer asker{1};
  Peer other{2};
};

void start_services(Router& router, TaskId count) {
  for (TaskId id = 0; id < count; ++id) {
    const std::string number = std::to_string(id);
    std::string routes;
    for (char c = 'a'; c < 'k'; ++c) routes.append("h").append(number).append(".example.com/").append(1, c) += ' ';
    router.set_task(1000, id, {"b" + number, {routes}, true});
    if (router.needs_review()) static_cast<void>(router.review(1000));
  }
}

struct Cost {
  double seconds = 0;
  std::uint64_t allocations = 0;
};

/// Measures the cost of this scenario: `services` services with ten routes each register at one proxy. A new proxy then
/// learns of their tasks, copies the route table from the first proxy, and serializes it.
Cost cost_of_joining(TaskId services) {
  const test::Counting counting;
  const Cost start{test::cpu_seconds(), test::allocations()};
  Pair pair;
  start_services(pair.other.router, services);
  pair.asker.router.set_knowledge({});
  start_services(pair.asker.router, services);
  pair.ask(pair.other);
  const Routes& routes = pair.asker.router.in_force();
  CHECK(routes.size() == 10 * services);
  CHECK_FALSE(pair.asker.router.needs_review());
  CHECK(parse_map_file(map_file_text(map_entries(routes), pair.asker.router.table())).value().entries.size() ==
        routes.size());
  CHECK(map_commands("/m", "", map_entries(routes)).value().size() == routes.size());
  return {test::cpu_seconds() - start.seconds, test::allocations() - start.allocations};
}

}  // namespace

TEST_CASE_FIXTURE(Pair, "A new proxy copies all routes in pages, and from then on only changes") {
  const std::string longest = "a.com/" + std::string(kRouteSizeMax - 6, 'p');
  other.router.load(longest, {{std::string(64, 'b'), Options(true, "")}, std::int64_t{1} << 61, std::int64_t{1} << 61});
  for (int i = 0; i < 100; ++i) other.router.load("h" + std::to_string(i) + ".example.com", {{"web"}, 1, 1});
  CHECK(asker.sync.is_catching_up());
  CHECK(ask(other) > 4);
  CHECK_FALSE(asker.sync.is_catching_up());
  CHECK(asker.router.in_force() == other.router.in_force());

  REQUIRE(other.router.remove_route(2, "h7.example.com") == "");
  now = asker.sync.next_deadline();
  CHECK(now <= Instant{} + PeerSync::kInterval * 5 / 4);
  const PageRequest request = asker.sync.poll(now).value().page;
  CHECK(other.sync.answer(now, "asker", request).entries == "h7.example.com (removed) 2 2\n");
}

TEST_CASE_FIXTURE(Pair, "A proxy that has restarted is read from its beginning") {
  for (const char* route : {"a.com", "b.com"}) other.router.load(route, {{"web"}, 1, 1});
  ask(other);
  Peer restarted(3);
  restarted.router.load("c.com", {{"web"}, 1, 1});
  now = asker.sync.next_deadline();
  ask(restarted);
  CHECK(asker.router.in_force().size() == 3);
}

TEST_CASE_FIXTURE(Pair, "A change is told at once, and whoever is told asks back at once") {
  ask(other);
  other.sync.on_sidecar(now, "asker", true);
  const Page first = asker.sync.answer(now, "other", other.sync.poll(now).value().page);
  other.sync.on_answer(now, 0, "asker", &first);
  ask(other);
  REQUIRE_FALSE(other.sync.poll(now).has_value());

  asker.router.set_task(1, 1, {"web", {"a.com"}, true});
  CHECK(ask(other) == 1);
  CHECK(asker.sync.answer(now, "other", other.sync.poll(now).value().page).entries == "a.com web 1 1\n");
}

TEST_CASE_FIXTURE(Pair, "A sidecar that does not answer holds up no claim, and is asked less and less") {
  CHECK(reply(nullptr) <= 1250ms);
  CHECK_FALSE(asker.sync.is_catching_up());
  for (int i = 0; i < 10; ++i) CHECK(reply(nullptr) < 40s);
  CHECK(reply(nullptr) > 20s);
  asker.router.set_task(1, 1, {"web", {"a.com"}, true});
  CHECK_FALSE(asker.sync.poll(now).has_value());
}

TEST_CASE_FIXTURE(Pair, "A sidecar without routes is asked once a minute, and told no news") {
  const Page none;
  CHECK(reply(&none) >= 45s);
  asker.router.set_task(1, 1, {"web", {"a.com"}, true});
  CHECK_FALSE(asker.sync.poll(now).has_value());
}

TEST_CASE_FIXTURE(Pair, "Bad lines of a page are left out, and a page that gets no further ends the copying") {
  const Page page{7, 3, true, "a.com/a;b web 1 1\nb.com shoal_next 1 1\nc.com web 1 1\n"};
  CHECK(reply(&page) == Duration{});
  CHECK(asker.sync.is_catching_up());
  CHECK(asker.router.in_force() == Routes{{"c.com", {"web"}}});
  CHECK(reply(&page) > 1s);
  CHECK_FALSE(asker.sync.is_catching_up());
}

TEST_CASE_FIXTURE(Pair, "Few sidecars are asked at once, and one that has gone frees its place") {
  for (int i = 0; i < 20; ++i) asker.sync.on_sidecar(now, std::to_string(i), true);
  std::vector<std::string> asked;
  while (const auto request = asker.sync.poll(now)) asked.push_back(request->node);
  CHECK(asked.size() == PeerSync::kRequestsMax);
  CHECK(asker.sync.next_deadline() == kNever);
  asker.sync.on_sidecar(now, asked[0], false);
  asker.sync.on_answer(now, 0, asked[0], nullptr);
  CHECK(asker.sync.poll(now).value().node != asked[0]);
}

TEST_CASE("Ten times the routes and backends, up to the limits, cost about ten times as much") {
  const Cost tenth = cost_of_joining(kBackendsMax / 10);
  const Cost whole = cost_of_joining(kBackendsMax);
  CHECK(whole.allocations < 12 * tenth.allocations);
  CHECK(whole.seconds < 50 * tenth.seconds);
}

}  // namespace shoal::route::peer_sync_test
