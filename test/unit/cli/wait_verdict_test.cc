#include "cli/wait/wait_verdict.h"

#include <doctest/doctest.h>

namespace shoal::cli::wait_verdict_test {
namespace {

using Lines = std::vector<std::string>;
using Kind = WaitGoal::Kind;

admin::Server server(const std::string& node, const char* version) {
  admin::Server out;
  out.node = node;
  out.pool = "web";
  out.server = "shoal-" + node;
  out.address = node + ":80";
  out.state = admin::ServerState::kServing;
  out.proxies = out.proxies_in_rotation = 2;
  out.tags = admin::TagPairs{{"version", version}};
  return out;
}

void take_out(admin::Server& row, const char* state) {
  row.state.decode(state);
  row.proxies_in_rotation = 0;
}

/// Describes a cluster of two sidecars with two HAProxies each. The tasks "new" and "old" are in rotation in all four.
struct Cluster {
  Cluster() {
    for (const char* name : {"a", "b"})
      look.sidecars.push_back({name, {}, {}, 0, {server("new", "v2"), server("old", "v1")}});
  }
  admin::Server& new_at(std::size_t sidecar) { return look.sidecars[sidecar].servers[0]; }
  [[nodiscard]] WaitVerdict judge(Kind kind, std::uint32_t count = 1) const {
    return judge_wait({kind, count, "web", {"version=v2"}, {}}, look);
  }
  void add_member(const char* name, const char* state) {
    admin::Member& member = look.members.emplace_back();
    member.name = name;
    member.status = admin::MemberState::kAlive;
    member.tags = {{"role", "task"}, {"state", state}, {"version", "v2"}};
  }
  ClusterSnapshot look;
};

}  // namespace

TEST_CASE_FIXTURE(Cluster, "a task counts when it serves or stands by in every HAProxy of every sidecar") {
  CHECK(judge(Kind::kServing).holds);
  CHECK(judge(Kind::kServing, 2).summary ==
        "1 task with version=v2 in the backend web serving or on standby, 2 wanted");
  CHECK_FALSE(judge(Kind::kServing, 2).holds);
  new_at(1).proxies_in_rotation = 1;
  CHECK(judge(Kind::kServing).missing == Lines{"new at b: serving in the backend web, in 1 of 2 HAProxies"});
  take_out(new_at(1), "standby");
  new_at(1).proxies_standby = 2;
  CHECK(judge(Kind::kServing).holds);
  new_at(0).state = admin::ServerState::kHeld;
  CHECK_FALSE(judge(Kind::kServing).holds);
}

TEST_CASE_FIXTURE(Cluster, "a sidecar without the task holds the wait up, unless it lacks the backend") {
  look.sidecars[1].servers.clear();
  CHECK(judge(Kind::kServing).missing == Lines{"new at b: no server in the backend web"});
  CHECK(judge(Kind::kServing).backends.contains("web"));
  look.absent_backends.insert(backend_at("b", "web"));
  CHECK(judge(Kind::kServing).holds);
  take_out(new_at(0), "refused");
  look.absent_backends.insert(backend_at("a", "web"));
  CHECK_FALSE(judge(Kind::kServing).holds);
}

TEST_CASE_FIXTURE(Cluster, "a task is one task: with two services, an earlier start, or known by its key") {
  for (admin::SidecarServers& sidecar : look.sidecars) {
    sidecar.servers.emplace_back(server("new", "v2")).pool = "grpc";
    take_out(sidecar.servers.emplace_back(server("new", "v2")), "gone");
  }
  new_at(1).node.clear();
  new_at(1).key = "key";
  const WaitGoal in_any_backend{Kind::kServing, 1, {}, {"version=v2"}, {}};
  CHECK(judge_wait(in_any_backend, look).tasks == 1);
  take_out(look.sidecars[0].servers[2], "waiting");
  CHECK(judge_wait(in_any_backend, look).tasks == 0);
  CHECK(judge(Kind::kServing).holds);
}

TEST_CASE_FIXTURE(Cluster, "a task that has no server yet is named with its reason") {
  add_member("slow", "starting");
  add_member("sick", "unhealthy");
  CHECK(judge(Kind::kServing, 3).missing ==
        Lines{"slow: its worker is not ready yet", "sick: its worker is unhealthy"});
  CHECK(judge(Kind::kServing, 1).missing.empty());
}

TEST_CASE_FIXTURE(Cluster, "gone is out everywhere, without requests, and not about to return") {
  take_out(new_at(0), "gone");
  for (const char* state : {"ejected", "waiting", "standby", "draining"}) {
    take_out(new_at(1), state);
    CHECK_FALSE(judge(Kind::kGone).holds);
  }
  take_out(new_at(1), "out");
  new_at(1).requests_now = 2;
  CHECK(judge(Kind::kGone).missing == Lines{"new at b: out in the backend web, with 2 requests"});
  new_at(1).requests_now = 0;
  CHECK(judge(Kind::kGone).holds);
  add_member("new", "ready");
  CHECK(judge(Kind::kGone).holds);
  CHECK(judge(Kind::kEnded).missing == Lines{"new: it is still running"});
  look.members[0].status = admin::MemberState::kLeaving;
  CHECK_FALSE(judge(Kind::kEnded).holds);
  look.members[0].status = admin::MemberState::kLeft;
  CHECK(judge(Kind::kEnded).holds);
}

TEST_CASE_FIXTURE(Cluster, "what is not known proves nothing") {
  for (admin::SidecarServers& sidecar : look.sidecars) sidecar.servers[0].tags.reset();
  CHECK(judge(Kind::kServing).tasks == 0);
  CHECK(judge(Kind::kGone).missing.at(0).ends_with("(its tags are not known)"));
  for (admin::SidecarServers& sidecar : look.sidecars) sidecar.servers.clear();
  CHECK(judge(Kind::kGone).holds);
  look.sidecars[0].error = "it does not answer";
  look.sidecars[1].doubt = "no HAProxy answers\x1b";
  const WaitVerdict verdict = judge(Kind::kGone);
  CHECK_FALSE(verdict.holds);
  REQUIRE(verdict.missing.size() == 2);
  CHECK(verdict.missing[0] == "sidecar a: it does not answer");
  CHECK(verdict.missing[1].find('\x1b') == std::string::npos);
  look.sidecars.clear();
  CHECK(judge(Kind::kGone).missing == Lines{"no running sidecar is known"});
}

TEST_CASE_FIXTURE(Cluster, "names leave the other tasks out") {
  for (admin::SidecarServers& sidecar : look.sidecars) take_out(sidecar.servers[1], "out");
  CHECK(judge_wait({Kind::kGone, 1, {}, {}, {"old"}}, look).holds);
  CHECK_FALSE(judge_wait({Kind::kServing, 1, {}, {}, {"old"}}, look).holds);
}

}  // namespace shoal::cli::wait_verdict_test
