// The texts here are spelled out, because released versions send them whatever today's constants say.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "admin/api_error.h"
#include "admin/findings.h"
#include "admin/renewal.h"
#include "admin/servers.h"
#include "admin/shares.h"
#include "admin/sidecar_report.h"
#include "admin/tokens.h"

namespace shoal::admin::released_text_test {

TEST_CASE("the error of a sidecar's shares gets a kind") {
  ShareAnswer answer;
  REQUIRE(from_json(R"({"sidecars":[{"error":"its version of shoal is too old for shares; upgrade it"},)"
                    R"({"error":"it does not answer"},{},{"error":")" +
                        std::string(kNeedsOperatorsToken) + R"("}]})",
                    answer));
  CHECK(answer.sidecars.at(0).error_kind == ErrorKind::kTooOld);
  CHECK(answer.sidecars.at(1).error_kind == ErrorKind::kOther);
  CHECK(answer.sidecars.at(2).error_kind == ErrorKind::kOther);
  CHECK(answer.sidecars.at(3).error_kind == ErrorKind::kDenied);
}

TEST_CASE("the error of a sidecar's report gets a kind") {
  ClusterReport report;
  REQUIRE(
      from_json(R"({"sidecars":[{"error":"it does not answer"},)"
                R"({"error":"gossip reports it as failed; if it is gone for good, run `shoal force-leave` for it"}]})",
                report));
  CHECK(report.sidecars.at(0).error_kind == ErrorKind::kOther);
  CHECK(report.sidecars.at(1).error_kind == ErrorKind::kMemberFailed);
}

TEST_CASE("a server's reason tells whether its backend is in maintenance") {
  std::vector<SidecarServers> lists;
  REQUIRE(from_json(
      R"({"sidecars":[{"servers":[{"reason":"its backend is in maintenance; undo it"},{"reason":"down"}]}]})", lists));
  CHECK(lists.at(0).servers.at(0).is_backend_in_maintenance);
  CHECK_FALSE(lists.at(0).servers.at(1).is_backend_in_maintenance);
}

TEST_CASE("a finding about a missing peer has the advice for the case that the peer runs") {
  std::vector<Finding> findings;
  REQUIRE(from_json(R"({"findings":[{"seen":"no task is known here","fix":"start it; if one is running, join it"},)"
                    R"({"seen":"it sees no proxy","fix":"wait"},{"seen":"it is down"}]})",
                    findings));
  CHECK(findings.at(0).absence.value().lacks_task);
  CHECK(findings.at(0).absence.value().fix_if_running == "join it");
  CHECK_FALSE(findings.at(1).absence.value().lacks_task);
  CHECK(findings.at(1).absence.value().fix_if_running == "wait");
  CHECK_FALSE(findings.at(2).absence.has_value());
}

TEST_CASE("a renewal's report tells where the guess about a lock begins") {
  const auto hint_in = [](const std::string& fix) {
    RenewReport report;
    REQUIRE(from_json(R"({"fix":")" + fix + R"("})", report));
    return report.lock_hint_at;
  };
  CHECK(hint_in("if a lock or a pid file keeps it from running") == std::size_t{0});
  CHECK(hint_in("wait; if a lock or a pid file keeps it from running") == std::size_t{4});
  CHECK_FALSE(hint_in("wait").has_value());
}

TEST_CASE("an unknown token differs from an unknown path") {
  CHECK(error_from_json(404, R"({"error":"the proxy knows no token with this id"})").kind == ErrorKind::kNotFound);
  CHECK(error_from_json(404, R"({"error":"there is no such path"})").kind == ErrorKind::kTooOld);
}

}  // namespace shoal::admin::released_text_test
