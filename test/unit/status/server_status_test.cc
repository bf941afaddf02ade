#include "status/servers/server_status.h"

#include <doctest/doctest.h>

#include <vector>

#include "admin/findings.h"
#include "admin/servers.h"

namespace shoal::status::server_status_test {
namespace {

using admin::ServerState;
using admin::Severity;

/// Describes a task that is ready, but whose server has not been added to HAProxy yet. The sidecar manages one HAProxy.
struct NewServer {
  NewServer() {
    task.is_ready = true;
    task.standing.proxies_up = 1;
  }
  void tell(announce::Reason reason, std::string_view text = "a reason") {
    task.standing.reason = reason;
    task.standing.reason_text.assign_cut(text);
  }
  [[nodiscard]] bool is(ServerState state, ReasonCode reason, std::optional<Severity> severity = {}) const {
    const ServerStatus found = status_of({task, proxies, by_hand});
    return found.state == state && found.reason == reason && found.severity == severity;
  }

  OwnerFacts task;
  ProxyTally proxies;
  bool by_hand = false;
};

}  // namespace

TEST_CASE_FIXTURE(NewServer, "an ordinary life of a server is never a finding") {
  task.is_being_probed = true;
  CHECK(is(ServerState::kWaiting, ReasonCode::kBeingProbed));
  task.is_being_probed = false;
  CHECK(is(ServerState::kWaiting, ReasonCode::kBeingAdded));
  task.standing.in_rotation = true;
  proxies = {.in_rotation = 1};
  CHECK(is(ServerState::kServing, ReasonCode::kNone));
  task.standing.in_rotation = false;
  task.departs = task.has_ended = true;
  proxies = {.requests_now = 2};
  CHECK(is(ServerState::kDraining, ReasonCode::kLeaving));
  proxies = {.is_in_old_process = true};
  CHECK(is(ServerState::kDraining, ReasonCode::kLeaving));
  proxies = {};
  CHECK(is(ServerState::kGone, ReasonCode::kLeaving));
}

TEST_CASE_FIXTURE(NewServer, "the flag tells an operator's drain from a refusal, whatever the text says") {
  tell(announce::Reason::kFix, "an operator might like this");
  CHECK(is(ServerState::kRefused, ReasonCode::kToldToTask, Severity::kError));
  tell(announce::Reason::kFix);
  by_hand = task.standing.by_operator = true;
  CHECK(is(ServerState::kOut, ReasonCode::kToldToTask, Severity::kInfo));
}

TEST_CASE_FIXTURE(NewServer, "a key in etcd that says draining is out on purpose, and not gone") {
  by_hand = task.is_etcd_key = task.departs = task.has_ended = true;
  CHECK(is(ServerState::kOut, ReasonCode::kKeyDraining, Severity::kInfo));
}

TEST_CASE_FIXTURE(NewServer, "a server that must wait is a warning, unless no HAProxy answers") {
  tell(announce::Reason::kRetry);
  CHECK(is(ServerState::kWaiting, ReasonCode::kToldToTask, Severity::kWarning));
  task.standing.proxies_up = 0;
  CHECK(is(ServerState::kWaiting, ReasonCode::kToldToTask));
  task.has_ended = task.has_lost_lifeline = true;
  CHECK(is(ServerState::kGone, ReasonCode::kLeaving));
}

TEST_CASE_FIXTURE(NewServer, "a withdrawn server is a warning once its requests are done") {
  task.departs = true;
  proxies.requests_now = 1;
  CHECK(is(ServerState::kDraining, ReasonCode::kWithdrawn));
  proxies.requests_now = 0;
  CHECK(is(ServerState::kOut, ReasonCode::kWithdrawn, Severity::kWarning));
}

TEST_CASE_FIXTURE(NewServer, "a server on standby says why") {
  proxies.standby = 1;
  CHECK(is(ServerState::kStandby, ReasonCode::kZeroShare));
  task.awaits_tags = true;
  CHECK(is(ServerState::kStandby, ReasonCode::kTagsMissing));
  task.has_role = true;
  CHECK(is(ServerState::kStandby, ReasonCode::kRole));
}

TEST_CASE_FIXTURE(NewServer, "a held server says whether it gets requests") {
  task.has_ended = proxies.is_held = true;
  CHECK(is(ServerState::kHeld, ReasonCode::kHeldButDown, Severity::kWarning));
  proxies.in_rotation = 1;
  CHECK(is(ServerState::kHeld, ReasonCode::kHeld, Severity::kWarning));
}

TEST_CASE_FIXTURE(NewServer, "a server without its route does not serve, although HAProxy has it") {
  proxies.in_rotation = 1;
  task.standing.lacks_route = true;
  tell(announce::Reason::kNone);
  CHECK(is(ServerState::kWaiting, ReasonCode::kToldToTask));
  tell(announce::Reason::kFix);
  proxies.traffic_severity = Severity::kWarning;
  CHECK(is(ServerState::kRefused, ReasonCode::kToldToTask, Severity::kError));
}

TEST_CASE_FIXTURE(NewServer, "a server is ejected only if no HAProxy has it in rotation") {
  proxies = {.is_ejected = true, .traffic_severity = Severity::kWarning};
  CHECK(is(ServerState::kEjected, ReasonCode::kBadTraffic, Severity::kWarning));
  proxies.in_rotation = 1;
  CHECK(is(ServerState::kServing, ReasonCode::kBadTraffic, Severity::kWarning));
}

TEST_CASE("a server that no task claims has the state that HAProxy shows") {
  CHECK(status_of({}).reason == ReasonCode::kUnclaimed);
  CHECK(status_of({}).state == ServerState::kGone);
  CHECK(status_of({.proxies = {.standby = 1}}).state == ServerState::kStandby);
  CHECK(status_of({.proxies = {.is_held = true}}).severity == Severity::kWarning);
}

TEST_CASE("the text of a reason has its details, and mentions bad traffic once") {
  CHECK(reason_text(ReasonCode::kNone, {.why_out = "unused"}).empty());
  CHECK(reason_text(ReasonCode::kBadTraffic, {.traffic = "slow"}) == "slow");
  CHECK(reason_text(ReasonCode::kHeld, {.why_out = "failed", .traffic = "slow"}) ==
        "failed; haproxy.removal_floor keeps it; slow");
  CHECK(reason_text(ReasonCode::kZeroShare, {.share_rule = "v=2 0%"}) ==
        "its share of the requests is 0% (`shoal share`); the rule is v=2 0%");
  CHECK(reason_text(ReasonCode::kZeroShare, {.is_rolled_back = true}).find("is rolled back") != std::string::npos);
}

TEST_CASE("a word from a newer shoal is unknown, and is still shown and passed on") {
  std::vector<admin::Server> servers;
  REQUIRE(from_json(R"({"servers":[{"state":"warming"},{"state":"gone"}]})", servers));
  CHECK(servers[0].state == ServerState::kUnknown);
  CHECK(servers[1].state == ServerState::kGone);
  CHECK(to_json(servers).find(R"("state":"warming")") != std::string::npos);

  std::vector<admin::Finding> findings;
  REQUIRE(from_json(R"({"findings":[{"severity":"fatal"},{}]})", findings));
  CHECK(findings[0].severity.text() == "fatal");
  CHECK(findings[1].severity == Severity::kWarning);
}

}  // namespace shoal::status::server_status_test
