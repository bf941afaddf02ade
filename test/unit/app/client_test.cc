#include "app/cli/client/client.h"

#include <doctest/doctest.h>

#include "admin/status.h"
#include "answers.h"
#include "scripted_host.h"

namespace shoal::app::client_test {
namespace {

/// Returns the exit codes for a refused connection, silence, garbage, and the statuses 403, 404, 409, 503 and 504.
std::vector<int> exit_codes_of(const Request& request) {
  std::vector<int> codes;
  for (const ScriptedReply& reply : {nobody_listens(), no_response(), ok_with("<html>"), status_of(403), status_of(404),
                                     status_of(409), status_of(503), status_of(504)}) {
    ScriptedHost host;
    host.answer = [&reply](const ScriptedRequest&) { return reply; };
    codes.push_back(host.client.at("/run/a").ask<admin::Status>(request).error().code);
  }
  return codes;
}

ScriptedReply members_named(std::initializer_list<const char*> names) {
  std::vector<admin::Member> members;
  for (const char* name : names) members.push_back(cli::living(name, {{"role", "task"}}));
  return ok_with(to_json(members));
}

}  // namespace

TEST_CASE("all requests have the exit codes that the help states") {
  for (const Request& each : {Request{"/v1/keys"}, request::kShare, request::kSurvey, request::kReports,
                              request::kMaintenance, request::kRoutes, request::kServers}) {
    CHECK(exit_codes_of(each) == std::vector{69, 75, 1, 1, 1, 1, 75, 75});
  }
}

TEST_CASE_FIXTURE(ScriptedHost,
                  "a socket that this user may not open is a refusal, and no sign that shoal has exited") {
  answer = [](const ScriptedRequest&) { return Error{EACCES, "permission denied"}; };
  CHECK(client.at("/run/a").call(request::kStatus).error().code == 1);
}

TEST_CASE_FIXTURE(ScriptedHost, "every request gets the same message from a shoal that lacks its path") {
  answer = [](const ScriptedRequest&) { return status_of(404, admin::kNoSuchPath, ErrorKind::kTooOld); };
  for (const Request& each : {Request{"/v1/keys"}, request::kShare, request::kRoutes}) {
    CHECK(client.at("/run/a").call(each).error().message.ends_with(admin::kMemberTooOld));
  }
}

TEST_CASE_FIXTURE(ScriptedHost, "a busy member is asked again only where the request's row says so") {
  REQUIRE_FALSE(client.connect());
  answer = [this](const ScriptedRequest&) { return requests.size() < 4 ? status_of(503) : ok_with("{}"); };
  CHECK_FALSE(client.call(request::kShare, "{}").ok());
  CHECK(requests.size() == 1);
  CHECK(client.call(request::kReports, "{}").ok());
  CHECK(requests.size() == 4);
}

TEST_CASE_FIXTURE(ScriptedHost, "a poll backs off, and makes its last attempt at the limit") {
  std::vector<Duration> attempts;
  const Result<bool> done = client.poll({10s, 10ms, 1s}, [&] {
    attempts.push_back(elapsed);
    return false;
  });
  CHECK_FALSE(done.value());
  CHECK(attempts[0] == 0s);
  CHECK(attempts[1] < 20ms);
  CHECK(attempts.back() == 10s);
  CHECK(attempts.size() > 10);
  CHECK(attempts.size() < 25);
}

TEST_CASE_FIXTURE(ScriptedHost, "an attempt that outlasts the limit is repeated only if the pace asks for it") {
  int attempts = 0;
  const auto slow = [&] {
    elapsed += 9s;
    return ++attempts == 0;
  };
  CHECK_FALSE(client.poll({5s, 10ms, 1s}, slow).value());
  CHECK(attempts == 1);
  CHECK_FALSE(client.poll({5s, 10ms, 1s, {}, 2}, slow).value());
  CHECK(attempts == 3);
}

TEST_CASE_FIXTURE(ScriptedHost, "a poll goes on through another member, and gives up on a long outage or a refusal") {
  REQUIRE_FALSE(client.connect());
  const auto ask = [this]() -> Result<bool> {
    const Result<std::string> body = client.call(request::kShare, "{}");
    return body.ok() ? Result<bool>(true) : body.error();
  };
  const Pace patient{kForever, 10ms, 1s, 5s};
  running = {{"/run/b", "task", 2}};
  answer = [](const ScriptedRequest& request) { return request.socket == "/run/b" ? ok_with("{}") : nobody_listens(); };
  CHECK_FALSE(client.at("/run/a").reconnect());
  CHECK(client.poll({kForever, 10ms, 1s}, ask).error().code == 69);
  CHECK(client.poll(patient, ask).value());
  CHECK(client.socket() == "/run/b");

  answer = [](const ScriptedRequest&) { return nobody_listens(); };
  CHECK(client.poll(patient, ask).error().code == 69);
  CHECK(elapsed >= 5s);
  CHECK(elapsed < 7s);

  requests.clear();
  answer = [](const ScriptedRequest&) { return status_of(403); };
  CHECK(client.poll(patient, ask).error().kind == ErrorKind::kDenied);
  CHECK(requests.size() == 1);
}

TEST_CASE_FIXTURE(ScriptedHost, "a lost member is not replaced by a shoal of another cluster") {
  answer = [](const ScriptedRequest& request) {
    if (request.path == "/v1/survey") return ok_with(to_json(std::vector<admin::SidecarServers>()));
    std::vector<admin::Member> members = {cli::living("proxy", {{"role", "sidecar"}}),
                                          cli::living("t", {{"role", "task"}})};
    if (request.socket == "/run/stranger") members[0].port = 8946;
    if (request.socket == "/run/task") members[0].status = admin::MemberState::kFailed;
    return ok_with(to_json(members));
  };
  REQUIRE_FALSE(client.connect());
  REQUIRE(client.cluster().ok());
  running = {{"/run/stranger", "sidecar", 2}};
  CHECK_FALSE(client.reconnect());
  running = {{"/run/task", "task", 3}};
  CHECK(client.reconnect());
  CHECK(client.socket() == "/run/task");
}

TEST_CASE_FIXTURE(ScriptedHost, "a deferred signal ends a poll with the shell's exit code") {
  defer_signals();
  const Result<bool> done = client.poll({kForever, 10ms, 1s}, [this] {
    if (elapsed > 3s) arrived_signal = SIGHUP;
    return false;
  });
  CHECK(done.error().code == 129);
  CHECK(done.error().kind == ErrorKind::kInterrupted);
}

TEST_CASE_FIXTURE(ScriptedHost, "of several shoals a sidecar is asked, but only if they form one cluster") {
  running = {{"/run/task", "task", 2}, {"/run/sidecar", "sidecar", 1}};
  answer = [](const ScriptedRequest& request) {
    return request.socket == "/run/task" ? members_named({"t", "u"}) : members_named({"s", "v"});
  };
  CHECK(client.connect().value_or(cli::Outcome()).exit_code == 64);
  // The task has just started, and joins a moment later.
  answer = [this](const ScriptedRequest& request) {
    if (elapsed >= 1s) return members_named({"s", "t"});
    return request.socket == "/run/task" ? members_named({"t"}) : members_named({"s", "v"});
  };
  CHECK_FALSE(client.connect());
  CHECK(client.socket() == "/run/sidecar");
}

TEST_CASE_FIXTURE(ScriptedHost, "a fresh snapshot waits for lists that are newer than the call, but not for long") {
  REQUIRE_FALSE(client.connect());
  std::uint32_t age_ms = 400;
  answer = [&age_ms](const ScriptedRequest& request) {
    if (request.path == "/v1/members") return members_named({"t"});
    return ok_with(to_json(std::vector<admin::SidecarServers>{{"s", {}, {}, age_ms, {}}}));
  };
  CHECK(client.fresh_cluster().ok());
  CHECK(elapsed >= 400ms);
  CHECK(elapsed < 500ms);
  age_ms = 60'000;
  CHECK(client.fresh_cluster().ok());
  CHECK(elapsed < 3s);
}

}  // namespace shoal::app::client_test
