#include "etcd/route_mirror.h"

#include <list>

#include "doctest/doctest.h"
#include "support/etcd_store.h"

namespace shoal::etcd::route_mirror_test {
namespace {

constexpr std::int64_t kUnixMs = 1000;  // The proxies' wall clock is fixed at this time.
const std::string map_prefix = "_shoal:/services/backend/:map/";

struct Proxy {
  Proxy(test::EtcdStore& store, Rng rng, Instant now)
      : calls(store), mirror(ShareKeys("/services/backend/"), calls, router, rng, now) {
    router.set_knowledge({true, true});
  }
  [[nodiscard]] std::string entry(std::string_view route) const {
    return router.table().find(route) == nullptr ? "none" : to_text(*router.table().find(route));
  }

  test::EtcdCalls calls;
  route::Router router;
  RouteMirror mirror;
  std::optional<Method> denied;
};

/// Sets up two proxies that have both read the route a.com/api from etcd.
struct Mirrored {
  Mirrored() {
    put("a.com/api", "api 5 5 strip");
    REQUIRE(all_have("a.com/api", "api 5 5 strip"));
  }
  Proxy& add() { return proxies.emplace_back(store, rng.fork(), now); }
  void run(Duration time) {
    for (const Instant until = now + time; now < until; now += 50ms) {
      for (Proxy& proxy : proxies) {
        if (proxy.denied) proxy.calls.refuse(*proxy.denied, Code::kPermissionDenied, "denied");
        proxy.calls.run(now);
        proxy.mirror.update(now, kUnixMs);
        SHOAL_ASSERT(proxy.mirror.next_deadline() > now);
      }
    }
  }
  void put(const std::string& route, std::string_view value) {
    store.put(map_prefix + route, value);
    run(1s);
  }
  [[nodiscard]] bool all_have(const std::string& route, std::string_view entry) const {
    return store.below(map_prefix)[route] == entry &&
           std::all_of(proxies.begin(), proxies.end(), [&](const Proxy& proxy) { return proxy.entry(route) == entry; });
  }
  [[nodiscard]] std::size_t writes() const { return a.calls.started(Method::kTxn) + b.calls.started(Method::kTxn); }

  test::EtcdStore store;
  Instant now{};
  Rng rng{1};
  std::list<Proxy> proxies;
  Proxy& a = add();
  Proxy& b = add();
};

}  // namespace

TEST_CASE_FIXTURE(Mirrored, "a claim and a removal are each written once, and a new proxy learns both") {
  a.router.set_task(kUnixMs, 1, {"web", {"*.a.com"}, true});
  REQUIRE(b.router.remove_route(kUnixMs, "a.com/api") == "");
  run(1s);
  Proxy& late = add();
  late.calls.connect(false);
  run(1s);
  CHECK_FALSE(late.mirror.is_settled());
  late.calls.connect(true);
  run(1min);
  CHECK(late.mirror.is_settled());
  CHECK(all_have("*.a.com", "web 1000 1000"));
  CHECK(all_have("a.com/api", "(removed) 1000 1000"));
  CHECK(writes() + late.calls.started(Method::kTxn) == 2);
}

TEST_CASE_FIXTURE(Mirrored, "of two claims at one moment the same wins on both proxies") {
  a.router.set_task(10, 1, {"first", {"b.com"}, true});
  b.router.set_task(20, 1, {"second", {"b.com"}, true});
  run(3s);
  CHECK(all_have("b.com", "first 10 21"));
}

TEST_CASE_FIXTURE(Mirrored, "a proxy that lags does not put its route over a newer one") {
  a.calls.freeze(true);
  a.router.merge(kUnixMs, "a.com/api", {{"older"}, 7, 7});
  run(100ms);
  store.put(map_prefix + "a.com/api", "newer 9 9");
  a.calls.freeze(false);
  run(3s);
  CHECK(all_have("a.com/api", "newer 9 9"));
  CHECK(writes() == 1);
}

TEST_CASE_FIXTURE(Mirrored, "a route's key that is deleted, damaged or set back is written again") {
  store.remove(map_prefix + "a.com/api");
  run(1s);
  CHECK(all_have("a.com/api", "api 5 5 strip"));
  for (const char* value : {"", "web", "shoal_next 9 9", "old 1 1"}) {
    put("a.com/api", value);
    CHECK_MESSAGE(all_have("a.com/api", "api 5 5 strip"), value);
  }
}

TEST_CASE_FIXTURE(Mirrored, "keys that are no routes are left alone, and no value makes proxies write without end") {
  put("a.com/x;y", "web 9 9");
  put("b.com", "nonsense");
  CHECK(a.router.in_force().size() == 1);
  CHECK(writes() == 0);
  put("a.com/api", std::string(5000, 'x'));
  put("c.com", "web 1 " + std::to_string((std::int64_t{1} << 62) - 1));
  a.router.set_task(kUnixMs, 1, {"web", {"d.com"}, true});
  REQUIRE(a.router.remove_route(kUnixMs, "c.com") == "");
  run(1min);
  const std::size_t before = writes();
  run(1min);
  CHECK(writes() == before);
  CHECK(all_have("d.com", "web 1000 1000"));
}

TEST_CASE_FIXTURE(Mirrored, "a restored store gets the newest routes back, also those of the outage") {
  const test::EtcdStore snapshot = store;
  put("a.com/api", "(removed) 6 6");
  for (Proxy& proxy : proxies) proxy.calls.connect(false);
  store = snapshot;
  b.router.set_task(kUnixMs, 1, {"web", {"b.com"}, true});
  run(10s);
  for (Proxy& proxy : proxies) proxy.calls.connect(true);
  run(1min);
  CHECK(all_have("a.com/api", "(removed) 6 6"));
  CHECK(all_have("b.com", "web 1000 1000"));
}

TEST_CASE_FIXTURE(Mirrored, "without the permission a proxy is settled, says so, asks seldom, and notices a grant") {
  Method denied = Method::kRange;
  SUBCASE("to read") {}
  SUBCASE("to write") { denied = Method::kTxn; }
  Proxy& proxy = add();
  proxy.denied = denied;
  proxy.router.set_task(kUnixMs, 1, {"web", {"b.com"}, true});
  run(1s);
  CHECK((proxy.mirror.is_settled() && proxy.mirror.is_denied()));
  run(5min);
  CHECK(proxy.calls.started(denied) <= 100);
  proxy.denied.reset();
  run(2min);
  CHECK_FALSE(proxy.mirror.is_denied());
  CHECK(all_have("b.com", "web 1000 1000"));
}

}  // namespace shoal::etcd::route_mirror_test
