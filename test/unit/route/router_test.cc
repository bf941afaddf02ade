#include "route/router.h"

#include <doctest/doctest.h>

#include "announce/messages.h"
#include "support/texts.h"

namespace shoal::route::router_test {
namespace {

using test::contains;
using Ids = std::vector<TaskId>;
using Names = std::vector<std::string>;

struct Proxy {
  Proxy() { router.set_knowledge({true, true}); }

  Grant claim(TaskId id, const std::string& backend, const std::string& routes, bool strips = false,
              std::string_view pairs = "") {
    return router.set_task(now_ms, id, {backend, {routes, Options(strips, pairs)}, true});
  }
  /// Re-evaluates the tasks' routes if needed, as the real proxy does after each input. Returns the tasks whose result
  /// changed.
  Ids settle() { return router.needs_review() ? router.review(now_ms) : Ids{}; }
  Ids pass(std::int64_t ms) {
    now_ms += ms;
    return router.has_unsettled() ? router.review(now_ms) : Ids{};
  }
  void hear(const std::string& route, const Entry& entry) {
    router.merge(now_ms, route, entry);
    settle();
  }
  [[nodiscard]] std::string backend_of(const std::string& route) const {
    const Routes& routes = router.in_force();
    return routes.contains(route) ? routes.at(route).backend : "none";
  }
  [[nodiscard]] const Entry& entry(const std::string& route) const { return *router.table().find(route); }
  [[nodiscard]] const Grant& verdict(TaskId id) const { return *router.verdict(id); }

  Router router;
  std::int64_t now_ms = 1000;
};

}  // namespace

TEST_CASE_FIXTURE(Proxy, "A free route is granted, and a backend has the routes of all its tasks") {
  CHECK(claim(1, "web", "a.com") == Grant{{"a.com"}, "", false, true});
  const std::uint64_t changes = router.changes();
  CHECK(claim(2, "web", "a.com").granted == Names{"a.com"});
  CHECK(router.changes() == changes);
  CHECK(claim(3, "web", "A.com/ b.com/x").granted == Names{"a.com", "b.com/x"});
  CHECK(router.in_force() == Routes{{"a.com", {"web"}}, {"b.com/x", {"web"}}});
  CHECK(router.tasks_of("web") == 3);
  CHECK_FALSE(router.has_unsettled());
}

TEST_CASE_FIXTURE(Proxy, "A route moves only to a backend that has all the lines of its owner") {
  router.set_lines({{"admin", {"auth", "timeout"}}, {"next", {"timeout"}}});
  claim(1, "admin", "a.com");
  router.remove_task(1);
  CHECK(contains(claim(2, "next", "b.com a.com").refusal, "would lose the lines of the backend `admin`"));
  CHECK_FALSE(verdict(2).is_admitted);
  CHECK(contains(router.remove_route(now_ms, "a.com"), "lacks its lines"));
  pass(60'000);
  CHECK(router.in_force() == Routes{{"a.com", {"admin"}}});
  router.set_lines({{"admin", {"auth", "timeout"}}, {"next", {"auth", "more", "timeout"}}});
  CHECK(settle() == Ids{2});
  CHECK(router.in_force() == Routes{{"a.com", {"next"}}, {"b.com", {"next"}}});
}

TEST_CASE_FIXTURE(Proxy, "A free route is guarded by the backend of its name, and one that is held stays") {
  claim(1, "web", "held.com");
  router.set_lines({{"a.com:admin", {"auth"}}, {"held.com", {"auth"}}});
  CHECK(settle().empty());
  CHECK(claim(2, "web", "held.com a.com/admin").guarded == Names{"a.com/admin"});
  CHECK(verdict(2).granted == Names{"held.com"});
  CHECK(verdict(2).is_admitted);
  router.set_rules({{}, {{"a.com/admin", {"web"}}}, ""});
  settle();
  CHECK(verdict(2).refusal.empty());
}

TEST_CASE_FIXTURE(Proxy, "A task that is not ready takes no route") {
  CHECK(router.set_task(now_ms, 1, {"api", {"a.com/api"}, false}).waits);
  pass(60'000);
  CHECK(router.in_force().empty());
  CHECK(claim(1, "api", "a.com/api").granted == Names{"a.com/api"});
  CHECK(router.set_task(now_ms, 1, {"api", {"a.com/api"}, false}).granted == Names{"a.com/api"});
}

TEST_CASE_FIXTURE(Proxy, "A route outlives its last task") {
  claim(1, "web", "a.com");
  claim(2, "api", "a.com/api");
  router.remove_task(2);
  CHECK(router.review(now_ms + 1'000'000'000).empty());
  CHECK(backend_of("a.com/api") == "api");
  CHECK(router.tasks_of("api") == 0);
  CHECK(router.verdict(2) == nullptr);
}

TEST_CASE_FIXTURE(Proxy, "A second backend is refused until the owner's last task has gone") {
  claim(1, "old", "a.com");
  claim(2, "old", "a.com");
  const Grant refused = claim(3, "new", "a.com");
  CHECK(refused.refusal ==
        "the route a.com belongs to the backend `old`, which has tasks; stop those, or join it with --backend old");
  CHECK_FALSE(refused.is_admitted);
  CHECK(router.tasks_of("new") == 0);
  router.remove_task(1);
  CHECK(settle().empty());
  router.remove_task(2);
  CHECK(settle() == Ids{3});
  CHECK(verdict(3) == Grant{{"a.com"}, "", false, true});
  CHECK(backend_of("a.com") == "new");
  CHECK_FALSE(claim(1, "old", "a.com").is_admitted);
}

TEST_CASE_FIXTURE(Proxy,
                  "A route that a running backend no longer claims moves by the command that the refusal names") {
  claim(1, "web", "a.com a.com/api");
  claim(2, "web", "a.com");
  router.remove_task(1);
  CHECK(contains(claim(3, "api", "a.com/api").refusal, "`shoal routes --remove`"));
  CHECK(router.remove_route(now_ms, "a.com/api") == "");
  CHECK(settle() == Ids{3});
  CHECK(backend_of("a.com/api") == "api");
}

TEST_CASE_FIXTURE(Proxy, "A task that changes its backend takes its route along") {
  claim(1, "old", "a.com");
  CHECK(claim(1, "new", "a.com").granted == Names{"a.com"});
  CHECK(router.tasks_of("old") == 0);
}

TEST_CASE_FIXTURE(Proxy, "A bad or refused route costs its task that route alone") {
  claim(1, "web", "a.com");
  for (const char* routes : {"a.com b.com", "b.com c.com/a;b"}) {
    const Grant partly = claim(2, "shop", routes);
    CHECK((partly.is_admitted && !partly.refusal.empty()));
    CHECK(partly.granted == Names{"b.com"});
  }
  CHECK_FALSE(claim(3, "bad", "**").is_admitted);
  CHECK_FALSE(contains(claim(3, "bad", "\x1b[2J").refusal, "\x1b"));
  CHECK(router.in_force() == Routes{{"a.com", {"web"}}, {"b.com", {"shop"}}});
}

TEST_CASE_FIXTURE(Proxy, "The longest refusal fits into the answer to a task, with its fix") {
  const std::string route = "a.com/" + std::string(kRouteSizeMax - 6, 'p');
  claim(1, std::string(64, 'w'), route);
  CHECK(announce::ReasonText().assign(claim(2, "other", route).refusal));
  CHECK(announce::ReasonText().assign(claim(3, "other", std::string(kAnnouncedSizeMax, '\x01')).refusal));
}

TEST_CASE_FIXTURE(Proxy, "The settings win, also over a route that a task has already") {
  claim(1, "web", "a.com");
  router.set_rules({{"b.com"}, {{"a.com", {"legacy"}}}, ""});
  CHECK(settle() == Ids{1});
  CHECK(contains(verdict(1).refusal, "leads to the backend `legacy` by proxy.routes"));
  CHECK(backend_of("a.com") == "legacy");
  CHECK(claim(2, "legacy", "a.com").granted == Names{"a.com"});
  CHECK(contains(router.remove_route(now_ms, "a.com"), "is in proxy.routes; remove it there"));
  router.set_rules({});
  settle();
  CHECK(verdict(1).is_admitted != verdict(2).is_admitted);
}

TEST_CASE_FIXTURE(Proxy, "Only hosts under proxy.domains are served, whoever has brought them") {
  claim(1, "web", "a.org");
  const std::uint64_t changes = router.changes();
  router.set_rules({{"a.com"}, {}, ""});
  CHECK(router.changes() > changes);
  CHECK(settle() == Ids{1});
  CHECK(contains(verdict(1).refusal, "is not under proxy.domains; add its domain there"));
  CHECK(claim(2, "shop", "*.a.com/x nota.com *.com").granted == Names{"*.a.com/x"});
  hear("b.org", {{"other"}, 1, 1});
  CHECK(router.in_force() == Routes{{"*.a.com/x", {"shop"}}});
  router.set_rules({});
  settle();
  CHECK(verdict(1).granted == Names{"a.org"});
}

TEST_CASE_FIXTURE(Proxy, "Only the default backend's tasks without a route get the default route") {
  router.set_rules({{}, {}, "shoal"});
  CHECK(claim(1, "other", "") == Grant{});
  CHECK(claim(2, "shoal", "a.com").granted == Names{"a.com"});
  CHECK(backend_of("*") == "none");
  CHECK(claim(3, "shoal", "").granted == Names{"*"});
  CHECK(backend_of("*") == "shoal");
  router.set_rules({});  // Empty rules have no default backend, as in a sidecar that is not `shoal proxy`.
  CHECK(backend_of("*") == "none");
}

TEST_CASE_FIXTURE(Proxy, "With proxy.domains, a task gets the default route only if somebody has asked for that") {
  Rules rules{{"a.com"}, {}, "shoal"};
  router.set_rules(rules);
  CHECK(contains(claim(1, "shoal", "").refusal, "set --route to its host, or to '*'"));
  CHECK((!verdict(1).is_admitted && router.in_force().empty()));
  SUBCASE("the task") {
    CHECK(claim(2, "rest", "*").granted == Names{"*"});
    settle();
    CHECK_FALSE(verdict(1).is_admitted);
  }
  SUBCASE("the operator") {
    rules.is_default_backend_named = true;
    router.set_rules(rules);
    settle();
    CHECK(verdict(1).granted == Names{"*"});
  }
  SUBCASE("a stored route, which may come from another proxy") {
    hear("*", {{"shoal"}, 1, 1});
    settle();
    CHECK(verdict(1).granted == Names{"*"});
  }
  SUBCASE("nobody, but another route leads to the task") {
    rules.fixed = {{"a.com", {"shoal"}}};
    router.set_rules(rules);
    settle();
    CHECK((verdict(1) == Grant{} && backend_of("*") == "none"));
  }
}

TEST_CASE_FIXTURE(Proxy, "No task joins one of the proxy's own sections") {
  router.set_rules({{}, {}, "", {"stats"}});
  for (const char* backend : {"shoal_successor", "stats"}) {
    const Grant refused = claim(1, backend, "a.com");
    CHECK((!refused.is_admitted && contains(refused.refusal, "choose another with --backend")));
  }
  hear("b.com", {{"stats"}, 1, 1});
  CHECK(router.in_force().empty());
}

TEST_CASE_FIXTURE(Proxy, "Tasks with different options all serve, and the route's change when no task declares them") {
  claim(1, "api", "a.com", false, "a=1");
  const Entry first = entry("a.com");
  now_ms += 1000;
  CHECK(claim(2, "api", "a.com", false, "a=2").is_admitted);
  CHECK(router.review(now_ms).empty());
  CHECK(entry("a.com") == first);
  router.remove_task(1);
  REQUIRE(router.has_unsettled());  // While has_unsettled() is true, the real proxy calls review() periodically.
  CHECK(router.review(now_ms) == Ids{2});
  CHECK(entry("a.com").target.options.text() == "a=2");
  CHECK((entry("a.com").since_ms == first.since_ms && entry("a.com").version > first.version));
  CHECK_FALSE(router.has_unsettled());
}

TEST_CASE_FIXTURE(Proxy, "Options that a released proxy has dropped come back at once, and no task is refused") {
  claim(1, "api", "a.com/api", true, "a=1");
  claim(2, "api", "a.com/api", true, "a=1");
  const Entry renewed{{"api", Options(true, "")}, entry("a.com/api").since_ms, entry("a.com/api").version + 1};
  router.merge(now_ms, "a.com/api", renewed);
  CHECK(router.review(now_ms).empty());
  CHECK(entry("a.com/api").target.options.text() == "strip a=1");
  CHECK(entry("a.com/api").is_newer_than(renewed));
}

TEST_CASE("Proxies that see tasks with different options come to rest") {
  Proxy with;
  Proxy without;
  with.claim(1, "api", "a.com", false, "a=1");
  without.claim(1, "api", "a.com");
  std::int64_t now_ms = with.now_ms;
  const auto pass_on = [&now_ms](Proxy& from, Proxy& to) {
    to.router.merge(now_ms, "a.com", from.entry("a.com"));
    now_ms += Router::kNewOwnerWaitMs;
    static_cast<void>(to.router.review(now_ms));
  };
  for (int round = 0; round < 3; ++round) {
    pass_on(with, without);
    pass_on(without, with);
  }
  CHECK(without.entry("a.com") == with.entry("a.com"));
  CHECK(without.entry("a.com").target.options.text() == "a=1");
  // The proxy `without` has accepted the other proxy's options for the route, and stopped overwriting them. A new task
  // makes it overwrite them once more.
  without.now_ms = now_ms;
  without.claim(2, "api", "a.com");
  CHECK(without.entry("a.com").target == Target{"api"});
}

TEST_CASE_FIXTURE(Proxy, "Options from another proxy stay until this one has had time to hear of their tasks") {
  router.merge(now_ms, "a.com", {{"api", Options(false, "a=1")}, 1, 1});
  CHECK(claim(1, "api", "a.com").is_admitted);
  CHECK(entry("a.com").target.options.text() == "a=1");
  CHECK(router.review(now_ms + Router::kNewOwnerWaitMs) == Ids{1});
  CHECK(entry("a.com").target == Target{"api"});
}

TEST_CASE_FIXTURE(Proxy, "A task gets no requests whose prefix is not as it expects") {
  claim(1, "api", "a.com a.com/api", true);
  CHECK(router.in_force() == Routes{{"a.com", {"api"}}, {"a.com/api", {"api", Options(true, "")}}});
  const Grant refused = claim(2, "api", "b.com a.com/api");
  CHECK((!refused.is_admitted && contains(refused.refusal, "task.strip_prefix")));
  CHECK(backend_of("b.com") == "none");
  router.remove_task(1);
  CHECK(settle() == Ids{2});
  CHECK(verdict(2).is_admitted);
  CHECK(entry("a.com/api").target == Target{"api"});
}

TEST_CASE_FIXTURE(Proxy, "A proxy that has just started serves its stored routes, and gives none away") {
  router.set_knowledge({});
  REQUIRE(router.load("a.com", {{"old"}, 1, 1}));
  REQUIRE(router.load("b.com", {{"shop"}, 1, 1}));
  CHECK(claim(1, "shop", "b.com").granted == Names{"b.com"});
  CHECK(claim(2, "new", "a.com").waits);
  CHECK(claim(3, "api", "c.com").waits);
  CHECK(contains(router.remove_route(now_ms, "a.com"), "try again"));
  router.set_knowledge({.has_peers_routes = true});
  CHECK(settle() == Ids{3});
  CHECK(pass(60'000).empty());
  router.set_knowledge({true, true});
  CHECK(settle() == Ids{2});
  CHECK(backend_of("a.com") == "new");
}

TEST_CASE_FIXTURE(Proxy, "A proxy that has just started knows the tasks of the routes that it has granted since") {
  router.set_knowledge({.has_peers_routes = true, .started_ms = now_ms});
  REQUIRE(router.load("stored.com", {{"old"}, now_ms - 1, now_ms}));
  claim(1, "old", "a.com b.com");
  router.remove_task(1);
  CHECK(router.remove_route(now_ms, "b.com") == "");
  CHECK(claim(2, "new", "a.com stored.com") == Grant{{"a.com"}, "", true, true});
}

TEST_CASE_FIXTURE(Proxy, "A backend changes its own route as soon as no unknown task gets its requests") {
  router.set_knowledge({.has_peers_routes = true, .unheard = route::Names{"api"}});
  REQUIRE(router.load("a.com/api", {{"api", Options(true, "")}, 1, 1}));
  REQUIRE(router.load("b.com", {{"old"}, 1, 1}));
  CHECK_FALSE(claim(1, "api", "a.com/api").is_admitted);
  claim(2, "new", "b.com");
  router.set_knowledge({.has_peers_routes = true, .unheard = route::Names()});
  CHECK(settle() == Ids{1});
  CHECK(router.in_force() == Routes{{"a.com/api", {"api"}}, {"b.com", {"old"}}});
}

TEST_CASE_FIXTURE(Proxy, "An owner that another proxy has named has five seconds to show its tasks") {
  hear("a.com", {{"old"}, 1, 1});
  CHECK(claim(1, "new", "a.com").waits);
  CHECK(pass(Router::kNewOwnerWaitMs - 1).empty());
  SUBCASE("it does") {
    claim(2, "old", "a.com");
    CHECK(pass(1) == Ids{1});
    CHECK(backend_of("a.com") == "old");
  }
  SUBCASE("it does not") {
    CHECK(pass(1) == Ids{1});
    CHECK(backend_of("a.com") == "new");
  }
}

TEST_CASE_FIXTURE(Proxy, "A route is removed only without claims, and an old entry does not bring it back") {
  CHECK(contains(router.remove_route(now_ms, "a.com"), "does not exist"));
  claim(1, "web", "a.com");
  const Entry before = entry("a.com");
  CHECK(contains(router.remove_route(now_ms, "a.com"), "claimed by 1 of the running tasks; stop them first"));
  router.remove_task(1);
  now_ms = 5;  // The clock is set back.
  CHECK(router.remove_route(now_ms, "a.com") == "");
  hear("a.com", before);
  CHECK(backend_of("a.com") == "none");
  CHECK(contains(router.remove_route(now_ms, "a.com"), "does not exist"));
  const Entry removal = entry("a.com");
  claim(2, "new", "a.com");
  CHECK(entry("a.com").is_newer_than(removal));
}

TEST_CASE_FIXTURE(Proxy, "An owner that has kept its tasks keeps its route, whatever was decided out of its sight") {
  claim(2, "web", "a.com");
  claim(1, "rival", "a.com");
  now_ms = 9000;
  std::vector<Entry> heard;
  SUBCASE("a rival got it") { heard = {{{"rival"}, 5000, 5000}}; }
  SUBCASE("it was removed") { heard = {{{}, 5000, 5000}}; }
  SUBCASE("it was given back, and the rival's proxy objects") {
    heard = {{{"web"}, 7000, 7000}, {{"rival"}, 5000, 7002}};
  }
  for (const Entry& theirs : heard) hear("a.com", theirs);
  CHECK(backend_of("a.com") == "web");
  CHECK(entry("a.com").is_newer_than(heard.back()));
  CHECK(entry("a.com").since_ms == 1000);
  CHECK(verdict(2).granted == Names{"a.com"});
}

TEST_CASE_FIXTURE(Proxy, "An owner yields to an earlier claim, and to one made while it had no tasks") {
  claim(1, "web", "a.com");
  Entry theirs{{"rival"}, 500, 5000};
  SUBCASE("earlier") {}
  SUBCASE("without tasks") {
    theirs.since_ms = 5000;
    router.remove_task(1);
    now_ms = 6000;
    claim(1, "web", "a.com");
  }
  hear("a.com", theirs);
  CHECK(entry("a.com") == theirs);
  CHECK(verdict(1).granted.empty());
}

TEST_CASE_FIXTURE(Proxy, "The 10,001st route is refused until one is removed") {
  for (std::size_t i = 1; i < kRoutesMax; ++i) REQUIRE(router.load("h" + std::to_string(i), {{"old"}, 1, 1}));
  const Grant partly = claim(1, "web", "a.com b.com h1");
  CHECK(partly.granted == Names{"a.com", "h1"});
  CHECK(contains(partly.refusal, "b.com exceeds the limit of 10000 routes and 1000 backends; remove unused ones"));
  CHECK(router.remove_route(now_ms, "h2") == "");
  CHECK(settle() == Ids{1});
  CHECK(verdict(1).refusal == "");
}

TEST_CASE_FIXTURE(Proxy, "The 1,001st backend is refused, while the others get more routes") {
  for (TaskId id = 1; id <= kBackendsMax; ++id) {
    REQUIRE(claim(id, "b" + std::to_string(id), "h" + std::to_string(id)).refusal == "");
  }
  CHECK(contains(claim(0, "web", "a.com").refusal, "exceeds the limit"));
  CHECK(claim(0, "b1", "a.com").granted == Names{"a.com"});
}

}  // namespace shoal::route::router_test
