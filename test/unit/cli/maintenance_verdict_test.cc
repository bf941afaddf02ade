// Tests the results of `shoal maint --backend` that are hard to bring about with real proxies.
#include "cli/steer/maintenance_verdict.h"

#include <doctest/doctest.h>

namespace shoal::cli::maintenance_verdict_test {
namespace {

struct Cluster {
  admin::MaintenanceReport& state() { return report.sidecars.front().maintenance.value(); }
  [[nodiscard]] Outcome tell() const {
    std::string text;
    JsonWriter json(text);
    json.begin_object();
    return tell_maintenance(request, report, {}, json);
  }

  admin::MaintenanceRequest request{"web", "maint", "Soon"};
  admin::ClusterReport report{{{.name = "a", .maintenance = admin::MaintenanceReport{true, 1, "Soon", 5, true}}}};
};

}  // namespace

TEST_CASE_FIXTURE(Cluster, "a maintenance is not confirmed until HAProxy has it") {
  CHECK_FALSE(awaits_a_proxy(request, report));
  state().is_applied = false;
  CHECK(awaits_a_proxy(request, report));
  CHECK(tell().exit_code == kExitTemporary);
  CHECK(tell().out.empty());
}

TEST_CASE_FIXTURE(Cluster, "a maintenance that another command has ended is a failure") {
  state().message.reset();
  CHECK(tell().exit_code == kExitFailed);
  CHECK(tell().errors.at(0).find("another command") != std::string::npos);
}

TEST_CASE_FIXTURE(Cluster, "a silent proxy fails a maintenance, but one that gossip has given up does not") {
  report.sidecars.push_back({"b", admin::kSidecarHasFailed, true, ErrorKind::kMemberFailed});
  CHECK(tell().exit_code == 0);
  CHECK(tell().errors.at(0).starts_with("warning: not confirmed by b"));
  report.sidecars.push_back({"c", "it does not answer", true});
  CHECK(tell().exit_code == kExitTemporary);
}

TEST_CASE_FIXTURE(Cluster, "a maintenance can be ended after the backend has lost its routes") {
  state().routes = 0;
  CHECK(refuse_maintenance(request, report).has_value());
  request.wish = "ready";
  CHECK_FALSE(refuse_maintenance(request, report).has_value());
  state().message.reset();
  CHECK(tell().out == "web: out of maintenance\n");
}

TEST_CASE("the longest request about a maintenance fits into a question") {
  const admin::MaintenanceRequest request{
      std::string(64, ':'), "maint", " " + std::string(admin::kMaintenanceMessageBytesMax - 1, '/'), 9'999'999'999'999};
  CHECK(to_json(admin::parse_maintenance_question(question_of(request)).value()) == to_json(request));
  CHECK(admin::parse_maintenance_question(admin::question_of({"web"})).value().wish.empty());
  CHECK_FALSE(admin::parse_maintenance_question("maintenance:0 drain web ").has_value());
  CHECK_FALSE(admin::parse_maintenance_question("maintenance:0 maint web a\nb").has_value());
}

}  // namespace shoal::cli::maintenance_verdict_test
