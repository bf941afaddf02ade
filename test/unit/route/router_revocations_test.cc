// Tests how the router undoes the routes of a revoked token, and what a token's variants may take from other services.
#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "route/proxy_map.h"
#include "route/route_map.h"
#include "route/router.h"

namespace shoal::route::router_revocations_test {
namespace {

constexpr std::uint64_t kGood = 0xa1;
constexpr std::uint64_t kLeaked = 0xb2;
constexpr std::uint64_t kOther = 0xc3;

Task task_of(Permit permit, const std::string& backend, const std::string& routes, std::string_view options = {}) {
  Task task{backend, {routes, Options(false, options)}, true};
  task.permit = std::move(permit);
  return task;
}

Task web(std::uint64_t token, const std::string& routes, std::string_view options = {}) {
  return task_of({token, {"a.test", "a.test/admin", "www.a.test"}, {"web"}}, "web", routes, options);
}

struct Proxy {
  explicit Proxy(Routes fixed = {}) {
    router.set_rules({.fixed = std::move(fixed), .applies_options = true, .auth_names = {"staff"}});
    router.set_knowledge({true, true});
  }

  void settle() {
    static_cast<void>(router.review(++now_ms));
    router.tidy(now_ms);
  }
  const Grant& start(TaskId id, Task task) {
    static_cast<void>(router.set_task(++now_ms, id, std::move(task)));
    settle();
    return *router.verdict(id);
  }
  void revoke(Names backends = {"web"}) {
    router.set_revoked({{kLeaked, std::move(backends)}});
    settle();
  }
  void copy_from(const Proxy& other) {
    for (const auto& [route, row] : other.router.table().rows()) router.merge(++now_ms, route, row.entry);
    settle();
  }
  /// Loads the other proxy's file, as after a restart that has revoked the token.
  void restart_from(const Proxy& other) {
    router.set_knowledge({true, false, 5000});
    const MapFile file = parse_map_file(map_file_text({}, other.router.table(), other.router.demands())).value();
    for (const auto& [route, entry] : file.entries) CHECK(router.load(route, entry));
    for (const Demands::Saved& demand : file.demands) router.load(demand);
    revoke();
  }
  [[nodiscard]] std::string routes() const {
    std::string text;
    for (const auto& [route, target] : router.in_force()) {
      text +=
          route + ">" + (target.options.is_on(kRevoked) ? "503" : target.backend + "(" + target.options.text() + ")");
      text += " ";
    }
    return text;
  }
  [[nodiscard]] std::string map_value(const std::string& key) const {
    return proxy_map_entries(router.in_force())[key];
  }

  Router router;
  std::int64_t now_ms = 1000;
};

const Permit acme_permit{kOther, {"a.test[x-tenant:acme]"}, {"acme"}};
const Permit shop_permit{kLeaked, {"a.test"}, {"web"}};

}  // namespace

TEST_CASE("A revocation removes a token's variants, whatever options they have") {
  for (const char* variant : {"a.test[host:a.test]", "a.test/[exact]", "a.test/[exact][x:1]"}) {
    for (const char* options : {"request_header=X-User:admin", "allow=10.9.9.9/32", "auth=staff", "respond=200"}) {
      Proxy proxy;
      proxy.start(1, web(kGood, "a.test"));
      REQUIRE(proxy.start(2, web(kLeaked, variant, options)).granted.size() == 1);
      Proxy restarted;
      restarted.restart_from(proxy);
      restarted.start(1, web(kGood, "a.test"));
      CHECK(restarted.routes() == "a.test>web() ");
      proxy.revoke();
      CHECK(proxy.routes() == "a.test>web() ");
      CHECK(proxy.router.table().find(variant)->is_removed());
    }
  }
}

TEST_CASE_FIXTURE(Proxy, "A route gets the options of its valid tasks at the revocation") {
  start(2, web(kLeaked, "a.test", "allow=10.9.9.9/32 request_header=X-User:admin"));
  start(1, web(kGood, "a.test", "timeout=5m"));
  revoke();
  CHECK(routes() == "a.test>web(timeout=5m) ");
  CHECK(router.table().find("a.test")->target.sponsor.token == kGood);
}

TEST_CASE("A revocation undoes a variant that an older shoal has recorded without its token") {
  for (const bool is_running : {true, false}) {
    Proxy older;
    older.start(1, task_of({}, "web", "a.test"));
    older.start(2, task_of({}, "web", "a.test[host:a.test]", "allow=10.9.9.9/32"));
    older.start(3, task_of({}, "other", "a.test[x:1]"));
    Proxy proxy;
    proxy.restart_from(older);
    proxy.router.set_revoked({});
    proxy.start(1, web(kGood, "a.test"));
    if (is_running) proxy.start(2, web(kLeaked, "a.test[host:a.test]", "allow=10.9.9.9/32"));
    proxy.router.suspect(shop_permit);
    proxy.revoke();
    if (!is_running) {
      proxy.router.set_knowledge({true, true});
      proxy.settle();
    }
    CHECK(proxy.routes() == "a.test>web() a.test[x:1]>other() ");
  }
}

TEST_CASE_FIXTURE(Proxy, "A token's unnamed variants leave half of the room to others") {
  std::string variants;
  for (std::size_t i = 0; i < kHeaderRoutesMax; ++i) variants += " a.test[x:" + std::to_string(i) + "]";
  CHECK(start(1, web(kLeaked, variants.substr(1))).granted.size() == kHeaderRoutesMax / 2);
  CHECK(start(2, task_of(acme_permit, "acme", "a.test[x-tenant:acme]")).granted.size() == 1);
}

TEST_CASE_FIXTURE(Proxy, "A revocation neither opens a route nor passes it to another service") {
  start(1, web(kGood, "a.test"));
  start(2, web(kLeaked, "a.test/admin", "1.auth=staff"));
  start(3, task_of({kLeaked, {"a.test/api", "a.test"}, {"api"}}, "api", "a.test/api a.test[x:1]"));
  revoke({"api"});
  CHECK(routes() == "a.test>web() a.test/admin>503 a.test/api>503 a.test[x:1]>503 ");
  CHECK(map_value("a.test/api/") == kClosedBackend);
  CHECK(map_entries(router.in_force())["a.test/api/"] == kClosedBackend);
  Proxy restarted;
  restarted.restart_from(*this);
  CHECK(restarted.routes() == routes());
  start(4, web(kGood, "a.test/admin", "1.auth=staff"));
  start(5, task_of({kOther, {"a.test/api"}, {"api2"}}, "api2", "a.test/api"));
  CHECK(router.remove_route(++now_ms, "a.test[x:1]").empty());
  CHECK(routes() == "a.test>web() a.test/admin>web(auth=staff) a.test/api>api2() ");
}

TEST_CASE_FIXTURE(Proxy, "A revoked variant goes back to a backend that its token has allowed too") {
  start(1, web(kGood, "a.test"));
  start(2, task_of({kLeaked, {"a.test"}, {"web", "www"}}, "www", "a.test[host:a.test]"));
  revoke({"web", "www"});
  CHECK(routes() == "a.test>web() ");
}

TEST_CASE_FIXTURE(Proxy, "A revoked redirect ends, and another service's variant keeps serving and its protection") {
  start(1, task_of(acme_permit, "acme", "a.test[x-tenant:acme]"));
  start(2, web(kLeaked, "a.test", "auth=staff redirect_from=www.a.test"));
  revoke();
  CHECK(routes() == "a.test>503 a.test[x-tenant:acme]>acme(auth=staff) www.a.test>503 ");
}

TEST_CASE("A route in the settings loses a revoked token's options, and its protection once a valid task is ready") {
  Proxy proxy(Routes{{"a.test", {"web"}}});
  proxy.start(2, web(kLeaked, "", "auth=staff request_header=X-User:admin"));
  proxy.revoke();
  CHECK(proxy.routes() == "a.test>web(auth=staff) ");
  proxy.start(1, web(kGood, ""));
  CHECK(proxy.routes() == "a.test>web() ");
}

TEST_CASE_FIXTURE(Proxy, "A rule does not keep the protection of a revoked token's version") {
  const Choice choice{.revision = 1, .has_rule = true, .chosen = {"v=1", "v=2"}};
  for (auto [id, task] : {std::pair(1U, web(kGood, "a.test")), {2U, web(kLeaked, "a.test", "allow=10.9.9.9/32")}}) {
    task.version = "v=" + std::to_string(id);
    task.revision = 1;
    start(id, task);
  }
  revoke();
  router.follow(++now_ms, "web", choice);
  router.end_demands("web");
  CHECK(routes() == "a.test>web() ");
}

TEST_CASE_FIXTURE(Proxy, "The rotation of a token changes no route, even while the new tasks are away") {
  const std::string claimed = "a.test a.test/admin a.test[x:1]";
  start(2, web(kLeaked, claimed, "2.auth=staff redirect_from=www.a.test"));
  const std::string before = routes();
  start(1, web(kGood, claimed, "2.auth=staff redirect_from=www.a.test"));
  router.remove_task(2);
  router.remove_task(1);
  Proxy restarted;
  restarted.restart_from(*this);
  revoke();
  CHECK(routes() == before);
  CHECK(restarted.routes() == before);
}

TEST_CASE_FIXTURE(Proxy, "A proxy that has missed the revocation does not bring a route back into force") {
  Proxy away;
  for (Proxy* proxy : {static_cast<Proxy*>(this), &away}) {
    proxy->start(1, web(kGood, "a.test"));
    proxy->start(2, web(kLeaked, "a.test[host:a.test]", "respond=200"));
  }
  revoke();
  away.copy_from(*this);
  copy_from(away);
  REQUIRE_FALSE(router.table().find("a.test[host:a.test]")->is_removed());
  CHECK(routes() == "a.test>web() ");
  away.revoke();
  copy_from(away);
  CHECK(router.table().find("a.test[host:a.test]")->is_removed());
}

TEST_CASE("An entry keeps its sponsors, and wins over the copy that an earlier release passes on") {
  const Entry entry{{"web", {}, {kGood, true}}, 1, 2, {"v=2", 3, {"old", {}, {kLeaked}}, 1}};
  CHECK(to_text(entry) == "web 1 2 ~a1 +v%3D2,3,old,1,,@b2");
  CHECK(parse_entry(to_text(entry)) == entry);
  CHECK(parse_entry("web 1 2 @a1")->is_newer_than(*parse_entry("web 1 2")));
  CHECK(parse_entry("web 1 2 ~zz")->target.sponsor == Sponsor{});
}

TEST_CASE("An unnamed variant gets no request of another service's variant, whichever is claimed first") {
  for (const bool is_acme_first : {true, false}) {
    Proxy proxy;
    if (is_acme_first) proxy.start(1, task_of(acme_permit, "acme", "a.test[x-tenant:acme]"));
    proxy.start(2, task_of(shop_permit, "web", "a.test[host:a.test] a.test/[exact]"));
    proxy.start(3, task_of(shop_permit, "web", "a.test[host:a.test][x-tenant:acme]"));
    proxy.start(4, task_of(shop_permit, "web", "a.test[x-tenant:acme]"));
    proxy.start(1, task_of(acme_permit, "acme", "a.test[x-tenant:acme]"));
    CHECK(proxy.router.verdict(2)->granted.size() == 2);
    CHECK_FALSE(proxy.router.verdict(3)->is_admitted);
    CHECK_FALSE(proxy.router.verdict(4)->is_admitted);
    CHECK(proxy.map_value("a.test/").starts_with("&?7|x-tenant:acme|acme|"));
    CHECK(proxy.map_value("a.test//?") == "&?9|x-tenant:acme|acme|-|web");
  }
}

TEST_CASE_FIXTURE(Proxy, "Of two unnamed variants the older wins, and stays its backend's while that has no task") {
  start(1, task_of({kOther, {"a.test"}, {"acme"}}, "acme", "a.test[x-tenant:acme]"));
  router.remove_task(1);
  CHECK_FALSE(start(2, task_of(shop_permit, "web", "a.test[x-tenant:acme]")).is_admitted);
  start(3, task_of(shop_permit, "web", "a.test[a:1] a.test[a:1][b:2]"));
  CHECK(map_value("a.test/") == "&?7|x-tenant:acme|acme|a:1,b:2|web|a:1|web");
}

TEST_CASE_FIXTURE(Proxy, "A token that names a narrower variant gets its requests") {
  start(1, task_of(acme_permit, "acme", "a.test[x-tenant:acme]"));
  start(2, task_of({kGood, {"a.test[b:2][x-tenant:acme]"}, {"web"}}, "web", "a.test[b:2][x-tenant:acme]"));
  CHECK(map_value("a.test/") == "&?7|b:2,x-tenant:acme|web|x-tenant:acme|acme");
}

}  // namespace shoal::route::router_revocations_test
