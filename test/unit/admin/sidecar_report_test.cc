#include "admin/sidecar_report.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

namespace shoal::admin::sidecar_report_test {
namespace {

SidecarReport proxy_with(std::vector<RouteRow> routes, std::string refusal = {}, bool needs_route = false) {
  return {"proxy", "", false, ErrorKind::kOther, true, std::move(routes), std::move(refusal), needs_route};
}

RouteRow row_of(std::string route, std::string backend, std::uint32_t tasks = 0) {
  return {std::move(route),
          std::move(backend),
          false,
          "tasks",
          tasks > 0 ? RouteState::kActive : RouteState::kEmpty,
          tasks};
}

}  // namespace

TEST_CASE("Proxies disagree about a route if its options or its maintenance differ") {
  ClusterReport report{{proxy_with({row_of("a.test", "a"), row_of("b.test", "b"), row_of("c.test", "c")})}};
  report.sidecars.push_back(report.sidecars.front());
  report.sidecars[1].routes[0].options = {"auth=staff"};
  report.sidecars[1].routes[2].maintenance_message = "Soon";
  merge_routes(report);
  CHECK(report.disputed == std::vector<std::string>{"a.test", "c.test"});
}

TEST_CASE("The values of request headers are hidden, and those of response headers are not") {
  RouteRow row = row_of("a.test", "a");
  row.options = {"request_header=X-Key:a:b", "request_header=X-Gone:", "response_header=X-A:b"};
  row.hide_secrets();
  CHECK(row.options ==
        std::vector<std::string>{"request_header=X-Key: (hidden)", "request_header=X-Gone:", "response_header=X-A:b"});
}

TEST_CASE("An answer is hidden only if its route is protected") {
  const std::pair<std::string, std::string> rows[] = {{"respond=200 text/plain a b", "respond=200 (hidden)"},
                                                      {"respond=410", "respond=410"},
                                                      {"redirect=301 /a?key=b", "redirect=301 /a?(hidden)"},
                                                      {"redirect=301 /a/*", "redirect=301 /a/*"}};
  for (const auto& [given, hidden] : rows) {
    for (const std::string other : {"auth=staff", "allow=10.0.0.0/8", "plain_http=true"}) {
      RouteRow row = row_of("a.test", "a");
      row.options = {other, given};
      row.hide_secrets();
      CHECK(row.options.back() == (other == "plain_http=true" ? given : hidden));
    }
  }
}

TEST_CASE("The routes of several proxies become one list, and their differences are named") {
  ClusterReport report{{proxy_with({row_of("b.test", "b"), row_of("c.test", "c"), row_of("d.test", "d")}),
                        {"plain sidecar"},
                        proxy_with({row_of("a.test", "a"), row_of("b.test", "b", 2), row_of("c.test", "x")})}};
  report.sidecars[0].routes[0].certificate_expires_ms = 100;
  report.sidecars[2].routes[1].certificate_expires_ms = 200;
  merge_routes(report);
  REQUIRE(report.routes.size() == 4);
  CHECK(report.routes[1].route == "b.test");
  CHECK(report.routes[1].state == admin::RouteState::kActive);
  CHECK(report.routes[1].certificate_expires_ms == 100);
  CHECK(report.disputed == std::vector<std::string>{"a.test", "c.test", "d.test"});
}

TEST_CASE("A route is removed if one proxy may remove it and none needs it") {
  const SidecarReport willing = proxy_with({row_of("a.test", "a")});
  const SidecarReport starting = proxy_with({row_of("a.test", "a")}, "just started");
  const SidecarReport unaware = proxy_with({}, "does not exist");
  const SidecarReport serving = proxy_with({row_of("a.test", "a", 1)}, "is claimed", true);
  const SidecarReport plain{"plain sidecar"};
  CHECK(removal_refusal({{starting, willing, unaware}}).empty());
  CHECK(removal_refusal({{willing, serving}}) == "is claimed");
  CHECK(removal_refusal({{unaware, starting, plain}}) == "just started");
  CHECK(removal_refusal({{starting, unaware}}) == "just started");
  CHECK(removal_refusal({{plain, unaware}}) == "does not exist");
}

TEST_CASE("Findings leave their host without the sidecar's settings and without refused lines") {
  std::vector<Finding> findings = {{"proxy.lines", "they are refused: \"password: x\"", "", ""},
                                   {"socket", "it is not checked: no file", "", ""}};
  findings[0].quotes_lines = true;
  findings[1].setup.emplace();
  redact_for_cluster(findings);
  CHECK(findings[0].seen.starts_with("they are refused; "));
  CHECK(findings[0].seen.find("password: x") == std::string::npos);
  CHECK(findings[1].seen == "it is not checked: no file");
  CHECK_FALSE(findings[1].setup.has_value());
}

TEST_CASE("A service that is down at only some sidecars is degraded, and a silent sidecar is named") {
  const auto judging = [](std::string name, std::vector<Service> services) {
    SidecarReport report{std::move(name)};
    report.services = std::move(services);
    return report;
  };
  const Service api{"api", Verdict::kDown, "it has no task"}, shop{"shop", Verdict::kDown, "it has no task"};
  const Services merged =
      merge_services({{judging("east", {api, {"blog"}, {"shop"}}), judging("west", {api, shop}), {"north", "silent"}}});
  CHECK(merged.summary == "1 of 3 services down, 1 degraded");
  REQUIRE(merged.services.size() == 3);
  CHECK(merged.services[0].reason == "it has no task");
  CHECK(merged.services[1].reason == "at west it is down: it has no task");
  CHECK(merged.unasked == std::vector<std::string>{"north"});
}

}  // namespace shoal::admin::sidecar_report_test
