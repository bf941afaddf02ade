// Tests how the router's options and routes follow the version that the operator has chosen.
#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "route/proxy_map.h"
#include "route/questions.h"
#include "route/router.h"

namespace shoal::route::router_versions_test {
namespace {

struct Site {
  Site() { start(true); }

  void start(bool knows_all_tasks) {
    router.set_rules({.default_backend = "shoal", .applies_options = true, .auth_names = {"a"}});
    router.set_knowledge({true, knows_all_tasks, now_ms});
  }
  /// Task N runs the version "v=N".
  Grant claim(TaskId id, Role role, const std::string& routes, std::string_view pairs) {
    const Declaration declaration{routes, Options(false, pairs)};
    return router.set_task(++now_ms, id, {"web", declaration, true, role, "v=" + std::to_string(id), choice.revision});
  }
  /// Simulates a command that gives all requests to the version of task `id`.
  void choose(TaskId id, Role of_others = Role::kStandby) {
    now_ms += 100;
    choice = {static_cast<std::uint64_t>(now_ms), true, {"v=" + std::to_string(id)}};
    for (const TaskId each : {1U, 2U}) {
      if (router.task(each) == nullptr) continue;
      Task task = *router.task(each);
      task.role = each == id ? Role::kChosen : of_others;
      task.revision = choice.revision;
      if (task.role == Role::kRolledBack) choice.rolled_back.insert(task.version);
      router.set_task(now_ms, each, std::move(task));
    }
    follow();
  }
  void follow() {
    static_cast<void>(router.review(now_ms));
    router.follow(now_ms, "web", choice);
  }
  void close_servers() {
    router.end_demands("web");
    follow();
  }
  void add_other(const std::string& route) { router.set_task(++now_ms, 9, {"other", {route, {}}, true}); }
  /// Deploys a second version with these routes. Both versions have the options `shared`.
  void switch_to(const std::string& routes, const std::string& shared = "", const std::string& own = "") {
    claim(1, Role::kChosen, "a.com", shared);
    claim(2, Role::kStandby, routes, shared + own);
    choose(2);
  }
  void roll_back() {
    choose(1, Role::kRolledBack);
    close_servers();
  }
  void restart() {
    const MapFile saved = parse_map_file(map_file_text({}, router.table(), router.demands())).value();
    CHECK(saved.demands == router.demands().saved());
    router = Router();
    now_ms += 100;
    start(false);
    for (const auto& [route, entry] : saved.entries) router.load(route, entry);
    for (const Demands::Saved& demand : saved.demands) router.load(demand);
  }
  [[nodiscard]] std::string options() const { return router.in_force().at("a.com").options.text(); }

  std::int64_t now_ms = 1000;
  Router router;
  Choice choice{500, true, {"v=1"}};
};

}  // namespace

TEST_CASE_FIXTURE(Site, "A switch tightens at once, and loosens only when the old servers are closed") {
  claim(1, Role::kChosen, "a.com", "auth=a max_body=1K");
  claim(2, Role::kStandby, "a.com", "allow=10.0.0.0/8 max_body=1M");
  CHECK(options() == "auth=a max_body=1K");
  CHECK(!router.protected_from(2));
  choose(2);
  CHECK(options() == "allow=10.0.0.0/8 auth=a max_body=1M");
  CHECK(!router.protected_from(1));
  CHECK(router.protected_from(2));
  close_servers();
  CHECK(options() == "allow=10.0.0.0/8 max_body=1M");
}

TEST_CASE_FIXTURE(Site, "A version on standby with the same protection need not be closed") {
  claim(1, Role::kChosen, "a.com", "auth=a");
  claim(2, Role::kStandby, "a.com b.com", "auth=a timeout=1s");
  CHECK(router.protected_from(2));
  choose(2);
  CHECK(router.protected_from(1));
  CHECK(!router.demands().has_ending("web"));
}

TEST_CASE_FIXTURE(Site, "A canary does not loosen the protection of a chosen version whose tasks are gone") {
  choice.chosen.insert("v=2");
  claim(1, Role::kChosen, "a.com", "auth=a");
  claim(2, Role::kChosen, "a.com", "");
  router.remove_task(1);
  follow();
  close_servers();
  CHECK(options() == "auth=a");
}

TEST_CASE_FIXTURE(Site, "A route has the options of the main version, also while only a canary runs") {
  SUBCASE("a task has added the route") {}
  SUBCASE("the settings have the route") { router.set_rules({.fixed = {{"a.com", {"web"}}}, .applies_options = true}); }
  const auto run_canary = [this] {
    choice = {static_cast<std::uint64_t>(now_ms += 100), true, {"v=1", "v=2"}, {}, {}, {"v=2"}};
    claim(1, Role::kChosen, "a.com", "timeout=1m");
    const Declaration declaration{"a.com", Options(false, "timeout=5ms")};
    router.set_task(now_ms, 2, {"web", declaration, true, Role::kChosen, "v=2", choice.revision, true});
    follow();
  };
  run_canary();
  router.remove_task(1);
  follow();
  CHECK(options() == "timeout=1m");
  claim(1, Role::kChosen, "a.com", "timeout=1m");
  claim(2, Role::kChosen, "a.com", "timeout=5ms");
  choose(2);
  CHECK(options() == "timeout=5ms");
  run_canary();
  CHECK(options() == "timeout=1m");
}

TEST_CASE_FIXTURE(Site, "Neither the end of a share nor the start of a deployment loosens, also after a restart") {
  claim(1, Role::kChosen, "a.com", "auth=a max_body=1K");
  router.remove_task(1);
  choice = {choice.revision + 1, true, {"v=2"}};
  claim(2, Role::kChosen, "a.com", "");
  follow();
  restart();
  choice = {choice.revision + 5000, true, {"v=2"}, {}, "v=3"};
  claim(2, Role::kChosen, "a.com", "");
  follow();
  close_servers();
  CHECK(options() == "auth=a");
  CHECK(router.demands().kept().size() == 1);
  choose(2);
  close_servers();
  CHECK(options().empty());
}

TEST_CASE_FIXTURE(Site, "A rollback works in the proxy's first minute") {
  claim(1, Role::kChosen, "a.com", "");
  claim(2, Role::kStandby, "a.com", "allow=10.0.0.0/8");
  choose(2);
  restart();
  claim(1, Role::kStandby, "a.com", "");
  choose(1);
  close_servers();
  CHECK(options().empty());
}

TEST_CASE_FIXTURE(Site, "A rollback takes back the new routes once their servers are closed") {
  claim(1, Role::kChosen, "a.com", "");
  CHECK(claim(2, Role::kStandby, "a.com a.com/admin b.com", "2.auth=a").deferred.size() == 2);
  CHECK(router.in_force().size() == 1);
  choose(2);
  CHECK(router.in_force().at("a.com/admin").options.text() == "auth=a");
  choose(1, Role::kRolledBack);
  CHECK(router.in_force().contains("a.com/admin"));
  close_servers();
  CHECK(!router.in_force().contains("a.com/admin"));
  CHECK(!router.in_force().contains("b.com"));
  CHECK(router.taken_back("web", choice.revision).size() == 2);
}

TEST_CASE_FIXTURE(Site, "A void claim that a peer restores stays out of force until its version is chosen again") {
  switch_to("a.com b.com");
  Entry restored = *router.table().find("b.com");
  roll_back();
  restored.version = router.table().find("b.com")->next_version();
  router.merge(now_ms, "b.com", restored);
  follow();
  CHECK(*router.table().find("b.com") == restored);
  CHECK(!router.in_force().contains("b.com"));
  choose(2);
  CHECK(router.in_force().contains("b.com"));
}

TEST_CASE_FIXTURE(Site, "A rollback after a restart returns a route to its service, although the new task still runs") {
  add_other("o.com");
  switch_to("a.com o.com/api", "auth=a");
  restart();
  claim(1, Role::kStandby, "a.com", "auth=a");
  claim(2, Role::kChosen, "a.com o.com/api", "auth=a");
  roll_back();
  CHECK(!router.in_force().contains("o.com/api"));
  CHECK(router.verdict(2)->deferred.size() == 1);
  CHECK(strays_of(router.facts(), {}).empty());
}

TEST_CASE_FIXTURE(Site, "A rollback keeps and reports a route whose protection a later route inherits") {
  switch_to("a.com o.com/api", "", "2.auth=a");
  add_other("o.com/api[x-canary:yes]");
  roll_back();
  router.remove_task(2);
  router.remove_task(9);
  follow();
  CHECK(router.in_force().at("o.com/api").backend == "web");
  REQUIRE(strays_of(router.facts(), "web").size() == 1);
  CHECK(strays_of(router.facts(), "web")[0].is_rolled_back);
}

TEST_CASE_FIXTURE(Site, "A rollback after a restart gives a route back to its former backend, with its options") {
  router.set_task(++now_ms, 9, {"other", {"o.com", Options(true, "auth=a timeout=1m")}, true});
  const Routes before = router.in_force();
  router.remove_task(9);
  switch_to("a.com o.com");
  REQUIRE(router.in_force().at("o.com").backend == "web");
  restart();
  claim(1, Role::kStandby, "a.com", "");
  claim(2, Role::kChosen, "a.com o.com", "");
  roll_back();
  CHECK(router.in_force().at("o.com") == before.at("o.com"));
  CHECK(strays_of(router.facts(), {}).empty());
}

TEST_CASE_FIXTURE(Site, "A rollback restores the options of a route that an earlier version has left behind") {
  claim(3, Role::kChosen, "a.com a.com/admin", "2.auth=a 2.max_body=1K");
  claim(1, Role::kStandby, "a.com", "");
  router.remove_task(3);
  choose(1);
  close_servers();
  claim(2, Role::kStandby, "a.com a.com/admin", "2.max_body=1G");
  choose(2);
  close_servers();
  const auto of_admin = [this] { return router.in_force().at("a.com/admin").options.text(); };
  REQUIRE(of_admin() == "max_body=1G");
  SUBCASE("the version's task still runs") {}
  SUBCASE("the proxy has restarted") {
    restart();
    claim(1, Role::kStandby, "a.com", "");
    claim(2, Role::kChosen, "a.com a.com/admin", "2.max_body=1G");
  }
  roll_back();
  CHECK(of_admin() == "auth=a max_body=1K");
  CHECK(router.table().conditional().empty());
}

TEST_CASE_FIXTURE(Site, "The options of a rolled-back version are not kept for a later rollback") {
  claim(1, Role::kChosen, "a.com", "auth=a");
  claim(2, Role::kStandby, "a.com", "");
  choose(2);
  close_servers();
  REQUIRE(options().empty());
  roll_back();
  CHECK(options() == "auth=a");
  CHECK(router.table().conditional().empty());
}

TEST_CASE_FIXTURE(Site, "The routes of a first version go only if its deployment fails") {
  add_other("o.com");
  router.remove_task(9);
  choice.starting = {"v=1"};
  claim(1, Role::kChosen, "a.com a.com/admin o.com", "2.auth=a");
  follow();
  const bool has_passed = [this] {
    SUBCASE("it passes") { choice.starting.clear(); }
    SUBCASE("it fails") {}
    return choice.starting.empty();
  }();
  follow();
  router.remove_task(1);
  restart();
  router.set_knowledge({true, false, now_ms, Names()});
  choice = {choice.revision + 100};
  follow();
  CHECK(router.in_force().at("o.com").backend == (has_passed ? "web" : "other"));
  CHECK(router.in_force().contains("a.com") == has_passed);
  CHECK(router.in_force().contains("a.com/admin") == has_passed);
}

TEST_CASE_FIXTURE(Site, "A new version that takes over gets its options, and keeps the chosen version's protection") {
  SUBCASE("a task has added the route") {}
  SUBCASE("the settings have the route") {
    router.set_rules({.fixed = {{"a.com", {"web"}}}, .applies_options = true, .auth_names = {"a"}});
  }
  claim(1, Role::kChosen, "a.com", "auth=a max_body=1K timeout=1m");
  claim(2, Role::kSuccessor, "a.com", "max_body=1M");
  follow();
  CHECK(options() == "auth=a max_body=1K timeout=1m");
  router.remove_task(1);
  follow();
  CHECK(options() == "auth=a max_body=1M");
  claim(1, Role::kChosen, "a.com", "auth=a max_body=1K timeout=1m");
  follow();
  CHECK(options() == "auth=a max_body=1K timeout=1m");
}

TEST_CASE_FIXTURE(Site, "A rollback passes a route to a wider one that has appeared since") {
  switch_to("a.com o.com/api");
  add_other("o.com");
  roll_back();
  CHECK(!router.in_force().contains("o.com/api"));
}

TEST_CASE_FIXTURE(Site, "Only a task under a rule waits for the route of a backend that has just stopped") {
  add_other("o.com");
  router.note_stop(now_ms, 9);
  router.remove_task(9);
  SUBCASE("with a rule") {
    switch_to("a.com o.com");
    CHECK(router.in_force().at("o.com").backend == "other");
    now_ms += Router::kRestartWaitMs;
    follow();
  }
  SUBCASE("without a rule") { router.set_task(now_ms, 1, {"web", {"o.com", {}}, true}); }
  CHECK(router.in_force().at("o.com").backend == "web");
}

TEST_CASE("An origin that is too long for the former protection closes the route instead") {
  const Options options(true, "auth=" + std::string(RouteTable::kLineMax, 'a'));
  RouteTable table;
  CHECK(table.put("a.com", {{"web"}, 1, 2, {"v=2", 3, {"other", options}, 1}}));
  CHECK(table.find("a.com")->origin.former.options.text() == "strip require_repair=true");
}

TEST_CASE_FIXTURE(Site, "A route that has outlived its version stays when that tag is rolled back later") {
  switch_to("a.com b.com");
  router.remove_task(2);
  choose(1);
  claim(2, Role::kStandby, "a.com", "");
  choose(2);
  roll_back();
  CHECK(router.in_force().contains("b.com"));
}

TEST_CASE_FIXTURE(Site,
                  "A proxy keeps a route that is ahead of its rule, and does not serve one that a peer restores") {
  claim(1, Role::kChosen, "a.com", "");
  choice.rolled_back.insert("v=2");
  router.merge(now_ms, "b.com", {{"web"}, 1050, 1050, {"v=2", 1040}});
  follow();
  CHECK(router.in_force().contains("b.com"));
  choice.revision = 1060;
  follow();
  REQUIRE(!router.in_force().contains("b.com"));
  router.merge(now_ms, "b.com", {{"web"}, 1050, 2000, {"v=2", 1040}});
  follow();
  CHECK(!router.in_force().contains("b.com"));
  CHECK(router.table().find("b.com")->version == 2000);
}

TEST_CASE("An origin is a word that earlier releases skip, and never makes an entry too long") {
  const Entry entry{{"web", Options(true, "auth=a")}, 1, 2, {"v=2, b", 3, {"o", Options(true, "auth=b")}, 4}};
  CHECK(to_text(entry) == "web 1 2 strip auth=a +v%3D2%2C%20b,3,o,4,strip%20auth%3Db");
  CHECK(parse_entry(to_text(entry)) == entry);
  CHECK(entry.is_newer_than({entry.target, 1, 2}));
  CHECK(parse_entry("web 1 2 +v,x, + +%zz,1, +v,1,t +v,1,o,1,%zz") == Entry{{"web"}, 1, 2});
  RouteTable table;
  CHECK(table.put("a.com", {{"web"}, 1, 2, {std::string(RouteTable::kLineMax, 'v'), 3}}));
  CHECK(table.conditional().empty());
}

TEST_CASE_FIXTURE(Site, "Under a rule, a task with an unknown auth stays out even if it is chosen") {
  claim(1, Role::kChosen, "a.com", "");
  CHECK(!claim(2, Role::kChosen, "a.com b.com", "auth=typo").is_admitted);
  CHECK(options().empty());
  CHECK(router.in_force().size() == 1);
}

}  // namespace shoal::route::router_versions_test
