// Tests how the router's options and routes follow the version that the operator has chosen.
#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "route/proxy_map.h"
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
  Router::Grant claim(Router::TaskId id, Role role, const std::string& routes, std::string_view pairs) {
    const Declaration declaration{routes, Options(false, pairs)};
    return router.set_task(++now_ms, id, {"web", declaration, true, role, "v=" + std::to_string(id), choice.revision});
  }
  /// Simulates a command that gives all requests to the version of task `id`.
  void choose(Router::TaskId id, Role of_others = Role::kStandby) {
    now_ms += 100;
    choice = {static_cast<std::uint64_t>(now_ms), true, {"v=" + std::to_string(id)}};
    for (const Router::TaskId each : {1U, 2U}) {
      if (router.task(each) == nullptr) continue;
      Router::Task task = *router.task(each);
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

TEST_CASE_FIXTURE(Site, "A rollback takes back a new route only if its requests stay in the backend") {
  claim(1, Role::kChosen, "a.com", "");
  CHECK(claim(2, Role::kStandby, "a.com a.com/admin b.com", "2.auth=a").deferred.size() == 2);
  CHECK(router.in_force().size() == 1);
  choose(2);
  CHECK(router.in_force().at("a.com/admin").options.text() == "auth=a");
  choose(1, Role::kRolledBack);
  CHECK(router.in_force().contains("a.com/admin"));
  close_servers();
  CHECK(!router.in_force().contains("a.com/admin"));
  CHECK(router.in_force().contains("b.com"));
}

TEST_CASE_FIXTURE(Site, "Under a rule, a task with an unknown auth stays out even if it is chosen") {
  claim(1, Role::kChosen, "a.com", "");
  CHECK(!claim(2, Role::kChosen, "a.com b.com", "auth=typo").is_admitted);
  CHECK(options().empty());
  CHECK(router.in_force().size() == 1);
}

}  // namespace shoal::route::router_versions_test
