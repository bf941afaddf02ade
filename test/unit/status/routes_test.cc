// Tests how a sidecar handles a route that a task declares, and what status it reports to the task and to operators.
#include <doctest/doctest.h>

#include <string>

#include "sidecar/routes/declared_routes.h"
#include "sidecar/routes/route_admission.h"
#include "status/routes/route_status.h"
#include "unit/sidecar/harness.h"

namespace shoal::status::routes_test {
namespace {

/// Simulates a sidecar that manages routes. It can store the declared routes of only one task.
struct Proxy : sidecar::Harness, sidecar::RouteJudge {
  Proxy() {
    router.set_knowledge({true, true, 0});
    core->set_route_judge(*this);
    cluster_ready();
  }
  virtual ~Proxy() = default;

  bool admits(const sidecar::TaskRecord& record, bool is_allowed, bool is_ready) override {
    return admission.admits(1000, {published}, record, is_allowed, is_ready);
  }
  void amend(const sidecar::TaskRecord& record, announce::Standing& answer) const override {
    report().amend(record, reload, answer);
  }
  [[nodiscard]] RouteReport report() const { return {*core, router, published, fault}; }
  [[nodiscard]] admin::RouteState route_state() const { return report().list({}, {}).routes.at(0).state.value(); }
  void start(const std::string& node, int last, const std::string& backend = "shoal") {
    declared.put(now, {node, backend, 1}, {"example.com"}, {});
    announce::Announcement said = word(1, 1, 8080, backend);
    said.role.has_routes = true;
    member(node, last);
    announce(node, said);
    run(1s);
  }

  route::Router router;
  sidecar::DeclaredRoutes declared{1};
  sidecar::RouteAdmission admission{*core, declared, router};
  route::Routes published;
  std::string fault;
  std::optional<BackendReload> reload;
};

}  // namespace

TEST_CASE_FIXTURE(Proxy, "a task is not in rotation until HAProxy's map has its route") {
  start("a", 1);
  CHECK(standing("a").reason_text == "its routes are being added");
  CHECK(route_state() == admin::RouteState::kAdding);
  CHECK(admission.take_unpublished().size() == 1);
  CHECK(admission.take_unpublished().empty());
  fault = "disk full";
  CHECK(standing("a").reason_text == "its routes cannot be added: disk full");
  published = router.in_force();
  CHECK(standing("a").in_rotation);
  CHECK(route_state() == admin::RouteState::kActive);
  depart("a", 1, 2);
  CHECK(route_state() == admin::RouteState::kEmpty);
  REQUIRE(router.remove_route(60'000, "example.com").empty());
  CHECK(route_state() == admin::RouteState::kRemoving);
}

TEST_CASE_FIXTURE(Proxy, "a task of a new backend waits for the reload") {
  start("a", 1, "new");
  published = router.in_force();
  reload = BackendReload{.is_wanted = true};
  CHECK(standing("a").reason_text == "HAProxy is being reloaded for its backend");
  reload->fault = "bad line";
  CHECK(standing("a").reason == announce::Reason::kRetry);
  reload->is_wanted = false;
  CHECK(standing("a").reason_text.view().starts_with("no route leads to the backend `new`"));
}

TEST_CASE_FIXTURE(Proxy, "a route outside the proxy's domains is refused") {
  route::Rules rules;
  rules.domains = {"example.org"};
  router.set_rules(rules);
  start("a", 1);
  CHECK(standing("a").lacks_route);
  CHECK(standing("a").reason == announce::Reason::kFix);
  CHECK(report().refused_tasks() == 1);
}

TEST_CASE_FIXTURE(Proxy, "an operator's drain is not hidden by a missing route") {
  start("a", 1);
  wish("a", announce::Wish::kDrain);
  run(1s);
  CHECK(standing("a").by_operator);
  CHECK_FALSE(standing("a").lacks_route);
}

TEST_CASE_FIXTURE(Proxy, "a failed task keeps its route until HAProxy stops using its server") {
  start("a", 1);
  leaving_takes = 200ms;
  member("a", 1, MemberStatus::kFailed);
  CHECK_FALSE(admission.release_failed_tasks());
  CHECK(router.tasks_of("shoal") == 1);
  run(5s);
  CHECK(admission.release_failed_tasks());
  CHECK(router.tasks_of("shoal") == 0);
}

TEST_CASE_FIXTURE(Proxy, "a declaration takes up room until its task has departed") {
  start("a", 1);
  start("b", 2);
  CHECK(standing("b").reason_text == "the sidecar has no room for this task's routes yet");
  declared.sweep(now + 2min, core->registry());
  CHECK(declared.is_full());
  depart("a", 1, 2);
  declared.sweep(now + 2min, core->registry());
  CHECK_FALSE(declared.is_full());
}

TEST_CASE("the routes of a key in etcd may change, but those of a task may not") {
  sidecar::DeclaredRoutes declared(2);
  CHECK(declared.put({}, {"key", "web", 0}, {"a.test"}, {}));
  CHECK(declared.put({}, {"key", "web", 0}, {"b.test"}, {}));
  CHECK(declared.put({}, {"task", "web", 1}, {"a.test"}, {}));
  CHECK_FALSE(declared.put({}, {"task", "web", 1}, {"b.test"}, {}));
  CHECK(declared.put({}, {"task", "web", 1}, {"c.test"}, {.seq = 5, .is_on_trial = true}));
  CHECK_FALSE(declared.put({}, {"task", "web", 1}, {"a.test"}, {.seq = 4}));
}

TEST_CASE("one token's declarations leave half of the table to the others") {
  sidecar::DeclaredRoutes declared(4);
  for (std::uint64_t start = 1; start <= 3; ++start) {
    CHECK(declared.put({}, {"greedy", "web", start}, {"a.test"}, {.seq = 1, .token = 7}) == (start <= 2));
  }
  CHECK(declared.put({}, {"greedy", "web", 1}, {"b.test"}, {.seq = 2, .token = 7}));
  CHECK(declared.put({}, {"other", "api", 1}, {"c.test"}, {.seq = 1, .token = 8}));
}

}  // namespace shoal::status::routes_test
