// Tests the report on how a backend's requests are split between versions, and the metrics and warnings derived from
// that report.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "status/servers/server_list.h"
#include "status/shares/share_report.h"
#include "status/shares/share_status.h"
#include "status/sidecar/sidecar_summary.h"
#include "unit/sidecar/harness.h"

namespace shoal::status::shares_test {
namespace {

struct VersionIsName final : sidecar::TagSource {
  [[nodiscard]] std::optional<std::string_view> find(const sidecar::TaskRecord& task,
                                                     std::string_view name) const override {
    return name == "version" ? task.node.view() : "";
  }
};

struct TwoVersions : sidecar::Harness {
  using Harness::Harness;

  admin::BackendShares report_under(std::string_view text) {
    change_shares({}, [this](sidecar::ShareRules& rules) {
      rules.set_tag_source(&tags);
      return false;
    });
    serve("v1", 1);
    serve("v2", 2);
    run(sidecar::ShareRules::kAllHeardWithin);
    share::Rule rule;
    REQUIRE(share::parse_rule(text, rule).empty());
    change_shares("shoal", [&](sidecar::ShareRules& rules) { return rules.set_rule("shoal", rule, {0, true}); });
    run(1s);
    admin::BackendShares out = report_shares(now, *core, {}, "shoal", 1);
    add_share_findings(out, findings);
    return out;
  }

  VersionIsName tags;
  std::vector<admin::Finding> findings;
};

}  // namespace

TEST_CASE_FIXTURE(TwoVersions, "a version at 0% is healthy and on standby, which is no finding") {
  const admin::BackendShares shares = report_under("version=v2 0%");
  CHECK(shares.sides.at(0).possible == 0);
  CHECK(shares.sides.at(1).possible == share::kWhole);
  CHECK(findings.empty());
  CHECK(list_servers(*core, now, nullptr).at(1).status.reason == ReasonCode::kZeroShare);
  admin::Exposition metrics;
  measure_shares(metrics, {&shares, 1});
  CHECK(metrics.text().find(R"(shoal_share_healthy_tasks{backend="shoal",tag="version=v2"} 1)") != std::string::npos);
  admin::SidecarStatus summary;
  fill_rules(*core, summary);
  CHECK(summary.rules.at(0).rule == "version=v2 0%");
}

TEST_CASE("the range of weights is not blamed while the other version ramps up after a maintenance") {
  sidecar::Options options = sidecar::Harness::default_options();
  options.server_options = *haproxy::ServerOptions::parse("check slowstart 16s");
  TwoVersions site(options);
  site.report_under("version=v2 50%");
  site.run(20s);
  site.haproxy().reload();
  site.run(5s);
  site.wish("v1", announce::Wish::kMaint);
  site.run(1s);
  site.wish("v1", announce::Wish::kNone);
  site.run(100ms);
  const admin::BackendShares shares = report_shares(site.now, *site.core, {}, "shoal", 1);
  REQUIRE(shares.notes.size() == 1);
  CHECK(shares.notes[0].ends_with("%, not 50%"));
}

TEST_CASE_FIXTURE(TwoVersions, "a share without a task is a warning") {
  CHECK(report_under("version=v3 10%").sides.at(0).tasks == 0);
  CHECK(findings.at(0).seen == "no task with version=v3 is healthy, so that share goes to version=v1 and version=v2");
  CHECK(findings.at(0).severity == admin::kWarning);
}

TEST_CASE_FIXTURE(TwoVersions, "a rolled-back version that serves is a warning") {
  REQUIRE(report_under("version=v2 0%").warnings.empty());
  depart("v1", 1, 2);
  run(10s);
  add_share_findings(report_shares(now, *core, {}, "shoal", 1), findings);
  CHECK(findings.at(0).seen.starts_with("version=v2 is rolled back and still gets requests"));
  CHECK(findings.at(0).fix == "start tasks of a good version");
  CHECK(findings.at(0).severity == admin::kWarning);
}

TEST_CASE_FIXTURE(TwoVersions, "a rule is not applied while a server without a task gets requests") {
  test::FakeHaproxy::Server stray;
  stray.name = "shoal-gone-1";
  stray.id = 99;
  stray.addr = "10.0.0.9";
  stray.port = 8080;
  stray.weight = 100;
  stray.admin = 0;
  REQUIRE(report_under("version=v2 100%").waits_for.empty());
  haproxy().put("shoal", stray);
  std::string waits_for;
  std::vector<std::string> serving;
  for (int i = 0; i < 1000 && test::FakeHaproxy::serves(*haproxy().find("shoal", stray.name)); ++i) {
    run(1ms);
    const admin::BackendShares shares = report_shares(now, *core, {}, "shoal", 1);
    if (shares.serving.size() < 2) continue;
    waits_for = shares.waits_for;
    serving = shares.serving;
  }
  CHECK(waits_for == "HAProxy sends requests to the server shoal-gone-1, whose task and version are unknown");
  CHECK(serving == std::vector<std::string>{"version=v2", ""});
}

TEST_CASE("until HAProxy answers, the written file says whether a backend exists") {
  sidecar::Options options = sidecar::Harness::default_options();
  options.reads_only = true;
  const sidecar::Core core(options, Rng(1), Instant{});
  CHECK(report_shares({}, core, {}, "web", 1).exists);
  CHECK_FALSE(report_shares({}, core, {.may_exist = false}, "web", 1).exists);
  CHECK(report_shares({}, core, {.why_without_shares = "not written"}, "web", 1).waits_for == "not written");
}

}  // namespace shoal::status::shares_test
