#include <doctest/doctest.h>

#include "answers.h"
#include "cli/show/routes_text.h"

namespace shoal::cli::routes_text_test {

TEST_CASE("a URL shows the longest route that matches it") {
  const admin::RouteList list{{{"a.com", "web", false, "tasks", shoal::admin::RouteState::kActive},
                               {"a.com/x", "api", true, "tasks", shoal::admin::RouteState::kActive, 2, 86'400'000}}};
  CHECK(show_routes({"https://a.com/x/y"}, false, list).out ==
        "ROUTE               BACKEND  TASKS  STATE   FROM   CERTIFICATE\n"
        "a.com/x (stripped)  api      2      active  tasks  until 1970-01-02\n");
  CHECK(show_routes({}, true, list).out == to_json(list) + "\n");
  const Outcome none = show_routes({"b.com"}, true, list);
  CHECK((none.exit_code == kExitFailed && none.out == "{\"routes\":[]}\n"));
}

TEST_CASE("a removal names the backend that has taken the route") {
  CHECK(route_removed({"a.com"}, false).out == "removed a.com\n");
  CHECK(route_removed({"a.com"}, false, "api").out == "removed a.com; the backend api has it now\n");
  CHECK(route_removed({"a.com"}, true, "api").out == "{\"backend\":\"api\"}\n");
}

TEST_CASE("a cluster without a proxy is a failure, which is temporary if a sidecar is silent") {
  admin::ClusterReport report;
  CHECK(failure_without_proxy(report).value().exit_code == kExitFailed);
  report.sidecars.push_back({"a", "no answer", true});
  CHECK(failure_without_proxy(report).value().exit_code == kExitTemporary);
  CHECK(failure_without_proxy(report).value().errors == Lines{"a: no answer", "no proxy could be asked"});
  report.sidecars.push_back({.name = "b", .keeps_routes = true});
  CHECK_FALSE(failure_without_proxy(report).has_value());
}

}  // namespace shoal::cli::routes_text_test
