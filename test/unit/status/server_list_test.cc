#include "status/servers/server_list.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "status/servers/traffic_report.h"
#include "status/sidecar/sidecar_findings.h"
#include "status/sidecar/sidecar_metrics.h"
#include "status/sidecar/sidecar_summary.h"
#include "unit/sidecar/harness.h"
#include "unit/sidecar/parts.h"

namespace shoal::status::server_list_test {
namespace {

using admin::ServerState;

/// Sets up a sidecar with the tasks web-1 and web-2 in rotation.
struct TwoTasks : sidecar::Harness {
  TwoTasks() {
    settings.sockets.resize(1);
    settings.sockets[0].text = "s";
    serve("web-1", 1);
    serve("web-2", 2);
  }
  [[nodiscard]] ListedServer row(std::string_view node) const {
    for (const ListedServer& server : list_servers(*core, now, nullptr)) {
      if (server.node == node) return server;
    }
    return {};
  }
  [[nodiscard]] std::vector<admin::Finding> findings() const {
    std::vector<admin::Finding> out;
    find_in_sidecar(*core, settings, now, 0, out);
    return out;
  }
  [[nodiscard]] bool measures(const std::string& state, int servers) const {
    admin::Exposition out;
    LabelsByHaproxy backend_labels;
    measure_sidecar(out, *core, settings, {}, {}, backend_labels, now, {});
    const std::string labels = R"({socket="s",backend="shoal",state=")" + state + "\"} ";
    return out.text().find("shoal_servers" + labels + std::to_string(servers) + "\n") != std::string::npos;
  }
  [[nodiscard]] admin::SidecarStatus summary() const {
    admin::SidecarStatus out;
    fill_backends(*core, nullptr, out);
    fill_proxies(*core, proxy_facts(*core, settings, now), out);
    return out;
  }

  config::Haproxy settings;
};

}  // namespace

TEST_CASE_FIXTURE(TwoTasks, "list, metrics, summary and findings agree about servers that serve") {
  CHECK(row("web-1").state == ServerState::kServing);
  CHECK(row("web-1").told_by == admin::ServerSource::kGossip);
  CHECK(row("web-1").address == "10.0.0.1:8080");
  CHECK(row("web-1").reason.empty());
  CHECK(measures("serving", 2));
  CHECK(summary().proxies.at(0).in_rotation == 2);
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(TwoTasks, "no report takes an operator's maintenance for a fault") {
  SUBCASE("by a command") {
    wish("web-2", announce::Wish::kMaint);
    run(1s);
  }
  SUBCASE("on HAProxy's socket") {
    haproxy().find("shoal", "shoal-web-2-1")->admin = 1;
    run(6s);
    CHECK(measures("by_hand", 1));
  }
  CHECK(row("web-2").state == ServerState::kOut);
  // Tasks rely on this exact prefix to recognise an operator's action.
  CHECK(row("web-2").reason.starts_with("an operator "));
  CHECK(measures("out", 0));
  CHECK(summary().proxies.at(0).by_hand == 1);
  CHECK(summary().backends.at(0).node == "web-2");
  CHECK_FALSE(summary().backends.at(0).needs_a_fix);
  CHECK(findings().at(0).intended);
}

TEST_CASE_FIXTURE(TwoTasks, "a task that cannot be reached is refused, and that is an error") {
  coming_result = sidecar::ConnectResult::kRefused;
  member("web-3", 3);
  announce("web-3", word(1, 1));
  run(1s);
  CHECK(row("web-3").state == ServerState::kRefused);
  CHECK(summary().backends.at(0).needs_a_fix);
  CHECK(findings().at(0).severity == admin::kError);
  CHECK(findings().at(0).seen == row("web-3").reason);
}

TEST_CASE("a HAProxy that does not answer is a blocker, and puts the list in doubt") {
  sidecar::Harness h;
  h.haproxy().refuses_connections = true;
  h.run(1s);
  config::Haproxy settings;
  settings.sockets.resize(1);
  admin::Blockers blockers;
  add_haproxy_blockers(*h.core, settings, blockers);
  CHECK(blockers.at(0).cause == admin::kCauseHaproxy);
  CHECK_FALSE(doubt_about_list(*h.core, h.now).empty());
}

TEST_CASE_FIXTURE(TwoTasks, "a server has no traffic while only an old process of its HAProxy can be asked") {
  haproxy().find("shoal", standing("web-1").server.view())->sessions = 1;
  count_requests();
  run(1s);
  REQUIRE(row("web-1").traffic);
  haproxy().refuses_connections = true;
  haproxy().reload();
  count_requests();
  run(1s);
  REQUIRE(row("web-1").requests_now);
  CHECK_FALSE(row("web-1").traffic);  // Commands take traffic without totals for that of an older sidecar.
}

TEST_CASE("a server's traffic becomes an error when many of its requests fail") {
  sidecar::DecidingParts parts;
  sidecar::Server& server = parts.table[parts.add_serving(1)];
  sidecar::ServerTraffic& traffic = parts.table.stats_of(server)->traffic;
  traffic.on_added(parts.now);
  haproxy::CountRow counts;
  counts.is_http = true;
  const auto report_after = [&](std::uint64_t good, std::uint64_t bad) {
    parts.now += 1s;
    counts.totals.started += good + bad;
    counts.totals.answered += good;
    counts.totals.status_5xx += bad;
    traffic.on_counters(parts.now, counts);
    TrafficReport report;
    report.add(parts.now, server);
    return report;
  };
  CHECK_FALSE(report_after(50, 0).severity.has_value());
  const TrafficReport failing = report_after(0, 50);
  CHECK(failing.severity == admin::kError);
  CHECK(failing.reason == "it fails requests: 50 errors and 0 retries among its last 100");
}

}  // namespace shoal::status::server_list_test
