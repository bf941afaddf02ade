// Tests that the facts by which commands decide travel in fields of the JSON, and do not depend on any wording.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "admin/findings.h"
#include "admin/servers.h"
#include "admin/shares.h"
#include "admin/sidecar_report.h"
#include "admin/tokens.h"

namespace shoal::admin::typed_fields_test {
namespace {

template <typename T>
T after_transport(const T& sent) {
  T received;
  REQUIRE(from_json(to_json(sent), received));
  return received;
}

}  // namespace

TEST_CASE("the kind of a sidecar's error travels as a code") {
  for (const ErrorKind kind : {ErrorKind::kOther, ErrorKind::kDenied, ErrorKind::kTooOld, ErrorKind::kMemberFailed}) {
    SidecarShares shares;
    shares.error = kNeedsOperatorsToken;
    shares.error_kind = kind;
    CHECK(after_transport(shares).error_kind == kind);
    CHECK(after_transport(SidecarReport{"a", kSidecarHasFailed, true, kind}).error_kind == kind);
  }
  CHECK(to_json(SidecarShares{}).find("error_code") == std::string::npos);
  SidecarReport later;
  REQUIRE(from_json(R"({"error":"no","error_code":"of_a_later_release"})", later));
  CHECK(later.error_kind == ErrorKind::kOther);
}

TEST_CASE("a server's maintenance and warm-up do not follow from its reason") {
  std::vector<Server> servers(2);
  servers[0].is_backend_in_maintenance = servers[0].is_warming_up = true;
  servers[1].reason = kBackendIsInMaintenance;
  servers = after_transport(servers);
  CHECK((servers[0].is_backend_in_maintenance && servers[0].is_warming_up));
  CHECK_FALSE((servers[1].is_backend_in_maintenance || servers[1].is_warming_up));
}

TEST_CASE("a finding about a missing peer has the advice for the case that the peer runs") {
  std::vector<Finding> findings(2);
  set_absence(findings[0], "start it", {.lacks_task = true, .fix_if_running = "join it"});
  findings = after_transport(findings);
  CHECK(findings[0].fix == "start it; if one is running, join it");
  CHECK(findings[0].absence.value().lacks_task);
  CHECK(findings[0].absence.value().fix_if_running == "join it");
  CHECK_FALSE(findings[1].absence.has_value());
}

}  // namespace shoal::admin::typed_fields_test
