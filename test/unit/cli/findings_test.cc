#include <doctest/doctest.h>

#include <vector>

#include "cli/show/cluster_findings.h"
#include "cli/show/findings_text.h"

namespace shoal::cli::findings_test {

TEST_CASE("doctor fails for a warning, but not for information") {
  CHECK(tell_findings({}, "all checked", false, {}).out == "nothing is wrong; all checked\n");
  admin::Finding finding{"seed", "is down", "no join", "start it", admin::kWarning, "", "a"};
  const Outcome warned = tell_findings({finding}, "all checked", true, {});
  CHECK(warned.exit_code == kExitFailed);
  CHECK(warned.out ==
        "seed: is down [warning]\n  impact  no join\n  fix     start it\n  from    a\n\n1 finding; all checked\n");
  finding.severity = admin::kInfo;
  CHECK(tell_findings({finding}, "", false, {}).exit_code == 0);
}

TEST_CASE("each sidecar that was not checked is one finding, and one that failed long ago is only information") {
  admin::ClusterReport report;
  report.sidecars.push_back({.name = "a",
                             .findings = {{"seed", "is down", "", ""}},
                             .failed_sidecars = {{"b", 1}, {"recent", 599'000}, {"old", 600'000}}});
  report.sidecars.push_back({"b", "no answer"});
  std::vector<admin::Finding> found;
  CHECK(add_cluster_findings(report, found) == 1);
  REQUIRE(found.size() == 4);
  CHECK((found[0].node == "a" && found[1].seen == "no answer"));
  CHECK((found[2].severity == admin::kWarning && found[3].severity == admin::kInfo));
}

}  // namespace shoal::cli::findings_test
