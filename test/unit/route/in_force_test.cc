// Tests that a change costs only the work for the routes that it can affect, and still gives the right result.
#include <doctest/doctest.h>

#include <array>
#include <cstdint>
#include <string>
#include <utility>

#include "base/rng.h"
#include "history.h"
#include "support/allocation_counter.h"

namespace shoal::route::in_force_test {
namespace {

using history::is_up_to_date;

constexpr std::uint64_t kSeeds = 12;
constexpr int kSteps = 60;

struct Proxy {
  explicit Proxy(Routes fixed = {}) {
    router.set_rules({.fixed = std::move(fixed), .applies_options = true, .auth_names = {"a", "b"}});
    router.set_knowledge({true, true});
  }

  void start(TaskId id, const std::string& backend, const std::string& routes, std::string_view options) {
    router.set_task(++now_ms, id, {backend, {routes, Options::from_text(options)}, true});
    settle();
  }
  void remove(TaskId id, const std::string& route) {
    router.remove_task(id);
    CHECK(router.remove_route(++now_ms, route) == "");
    settle();
  }
  void settle() {
    static_cast<void>(router.review(++now_ms));
    router.tidy(now_ms);
    static_cast<void>(router.map());
  }

  Router router;
  std::int64_t now_ms = 1000;
};

/// Churn changes the routes of many services at random, with every kind of route that can affect another service's.
class Churn : public Proxy {
 public:
  explicit Churn(std::uint64_t seed) : rng_(seed), has_wildcards_(seed % 4 != 0) {
    Routes fixed;
    for (int count = 0; count < 3; ++count) fixed.emplace(any_route(), any_target());
    router.set_rules({.fixed = std::move(fixed), .default_backend = "shoal", .applies_options = true});
  }

  void step() {
    const auto id = static_cast<TaskId>(rng_.below(8));
    now_ms += 1000;
    switch (rng_.below(9)) {
      case 0: router.remove_task(id); break;
      case 1: static_cast<void>(router.remove_route(now_ms, any_known_route())); break;
      case 2: router.merge(now_ms, any_known_route(), {{}, now_ms, now_ms}); break;
      case 3: router.merge(now_ms, any_known_route(), {any_target(), now_ms, now_ms}); break;
      case 4: router.merge(now_ms, any_route(), {any_target(), now_ms, now_ms}); break;
      case 5: change_rarely(); break;
      default: router.set_task(now_ms, id, any_task(id));
    }
    static_cast<void>(router.review(now_ms));
    router.tidy(now_ms);
  }

 private:
  template <std::size_t kSize>
  std::string one_of(const std::array<const char*, kSize>& words) {
    return words[rng_.below(kSize)];
  }

  std::string any_backend() { return "b" + std::to_string(rng_.below(30)); }

  std::string any_route() {
    std::string route = "h" + std::to_string(rng_.below(20)) + ".a.com";
    if (has_wildcards_ && rng_.one_in(8)) route = one_of(std::array{"*", "*.a.com", "*.a.com", "**.com"});
    route += one_of(std::array{"", "", "", "/x", "/x", "/x/y", "/X", "/x[exact]", "/.well-known"});
    return rng_.one_in(6) ? route + "[x-a:1]" : route;
  }

  std::string any_known_route() {
    const RouteTable::Rows& rows = router.table().rows();
    return rows.empty() ? any_route() : std::next(rows.begin(), static_cast<int>(rng_.below(rows.size())))->first;
  }

  std::string any_options() {
    return one_of(std::array{"", "", "", "strip", "auth=a", "auth=b", "auth=off", "allow=10.0.0.0/8", "max_body=1K",
                             "plain_http=true", "response_header=A:1", "respond=404"});
  }

  Target any_target() { return {any_backend(), Options::from_text(any_options()), {rng_.below(4)}}; }

  Task any_task(TaskId id) {
    const Task* const before = router.task(id);
    Task task{any_backend(), {any_route(), Options::from_text(any_options())}, true};
    if (rng_.one_in(2)) task.declaration = {task.declaration.routes + " " + any_route(), Options(false, "2.auth=a")};
    task.permit.token = rng_.below(4);
    if (before == nullptr || rng_.one_in(3)) return task;
    task.backend = before->backend;
    if (rng_.one_in(2)) task.former = before->declaration;
    return task;
  }

  void change_rarely() {
    const std::string backend = any_backend();
    switch (rng_.below(4)) {
      case 0: router.set_revoked({{1 + rng_.below(3), {backend}}}); break;
      case 1: router.set_knowledge({true, rng_.one_in(2), now_ms}); break;
      default:
        static_cast<void>(router.facts().maintenance_of(backend) ? router.end_maintenance(now_ms, backend)
                                                                 : router.set_maintenance(now_ms, backend, ""));
    }
  }

  Rng rng_;
  const bool has_wildcards_;
};

/// Returns how often the router allocates memory while a service comes, reloads and goes, beside this many routes.
std::uint64_t allocations_beside(int routes) {
  Proxy proxy(Routes{{"*.other.com", {"wild"}}});
  for (int n = 0; n < routes; ++n) {
    const std::string route = "h" + std::to_string(n / 2) + (n % 2 == 0 ? ".com" : ".com/admin");
    proxy.router.load(route, {{"b" + std::to_string(n / 10), Options(false, n % 2 == 0 ? "" : "auth=a")}, 1, 1});
  }
  proxy.settle();
  const test::Counting counting;
  const std::uint64_t before = test::allocations();
  proxy.start(1, "web", "new.com new.com/admin", "2.auth=a");
  Task task{"web", {"new.com"}, true};
  for (const bool is_on_trial : {true, false}) {
    task.former = is_on_trial ? std::optional(proxy.router.task(1)->declaration) : std::nullopt;
    proxy.router.set_task(++proxy.now_ms, 1, task);
    proxy.settle();
  }
  proxy.remove(1, "new.com");
  CHECK(proxy.router.in_force().size() == static_cast<std::size_t>(routes) + 1);
  return test::allocations() - before;
}

}  // namespace

TEST_CASE("The routes and the map are the same whether they are updated in parts or resolved at once") {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Churn churn(seed);
    for (int step = 0; step < kSteps; ++step) {
      churn.step();
      if (seed % 2 == 0 && step % 3 != 0) continue;  // One update may have to cover several changes.
      CAPTURE(seed);
      CAPTURE(step);
      REQUIRE(is_up_to_date(churn.router));
    }
  }
}

TEST_CASE("A change takes account of another service's wildcard where that matters") {
  Proxy proxy(Routes{{"*.a.com", {"wild"}}});
  proxy.start(1, "web", "b.a.com/.well-known", "respond=404");
  CHECK(proxy.router.in_force().at("b.a.com/.well-known/acme-challenge").backend == "wild");
  const std::string unguarded = proxy.router.map().at("*.a.com/");
  proxy.start(2, "admin", "c.a.com/admin", "auth=a");
  CHECK(proxy.router.map().at("*.a.com/") != unguarded);
  proxy.remove(2, "c.a.com/admin");
  CHECK(proxy.router.map().at("*.a.com/") == unguarded);
}

TEST_CASE("The work for a service's change does not depend on the number of other routes") {
  CHECK(allocations_beside(1000) == allocations_beside(10));
}

TEST_CASE("The copies that a service may have depend on how many other services have protected pages") {
  Proxy proxy;
  const auto add = [&proxy](const std::string& route, const std::string& backend, std::string_view options) {
    proxy.router.load(route, {{backend, Options(false, options)}, 1, 1});
  };
  for (int n = 0; n < 90; ++n) {
    add("small" + std::to_string(n) + ".com", "small" + std::to_string(n), "");
    add("small" + std::to_string(n) + ".com/admin", "small" + std::to_string(n), "auth=a");
  }
  proxy.settle();
  // The backend `big` needs 110 copies. Each of 91 backends may have 109, and each of 90 may have 111.
  for (int n = 0; n < 11; ++n) add("h" + std::to_string(n) + ".com", "big", "");
  for (int n = 0; n < 10; ++n) add("big.com/" + std::to_string(n), "big", "auth=a");
  CHECK(proxy.router.in_force().at("h9.com").options.is_protected());
  CHECK(proxy.router.remove_route(proxy.now_ms, "small0.com/admin") == "");
  CHECK_FALSE(proxy.router.in_force().at("h9.com").options.is_protected());
}

}  // namespace shoal::route::in_force_test
