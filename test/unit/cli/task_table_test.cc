#include "cli/tasks/task_table.h"

#include <utility>

#include <doctest/doctest.h>

#include "answers.h"
#include "base/rng.h"
#include "cli/deploy/deploy_tasks.h"
#include "cli/explain/explanation.h"
#include "cli/tasks/task_choice.h"
#include "cli/wait/wait_verdict.h"

namespace shoal::cli::task_table_test {
namespace {

admin::Server keyed(const std::string& key, const std::string& backend) {
  admin::Server server = serving(key, backend);
  server.key = std::exchange(server.node, {});
  return server;
}

admin::Member task(const std::string& name) { return living(name, {{"role", "task"}, {"version", "v1"}}); }

/// Returns a cluster of `count` tasks that all serve in the backends "web" and "api". Each task may be a member, and
/// each sidecar may know a member by gossip or only by its etcd keys.
ClusterSnapshot random_cluster(Rng& rng, std::size_t count) {
  ClusterSnapshot cluster{{}, {{"a", {}, {}, 0, {}}, {"b", {}, {}, 0, {}}}};
  for (std::size_t i = 0; i < count; ++i) {
    const std::string name = "t" + std::to_string(i) + (rng.one_in(3) ? ".example.web" : "");
    const bool is_member = rng.one_in(2);
    if (is_member) cluster.members.push_back(task(name));
    const std::string further_key = name + (rng.one_in(2) ? ".api" : ".default");
    for (admin::SidecarServers& sidecar : cluster.sidecars) {
      const bool is_named = is_member && rng.one_in(2);
      for (admin::Server server : {keyed(name, "web"), keyed(further_key, "api")}) {
        if (is_named) server.node = name;
        sidecar.servers.push_back(std::move(server));
      }
    }
  }
  return cluster;
}

}  // namespace

TEST_CASE("a key belongs to a member, to the task at its address, to another key, or to itself") {
  std::vector<admin::Server> servers = {keyed("m.api", "api"),   keyed("m.web", "web"), serving("g", "web"),
                                        keyed("by-hand", "web"), keyed("k", "web"),     keyed("k.api", "api"),
                                        keyed("k.other", "api"), keyed("", "web")};
  servers[3].address = servers[2].address;
  const std::vector<admin::Member> members = {task("m"), task("m.web"), living("k.api", {{"role", "sidecar"}})};
  const TaskTable table(servers, members);
  Lines names;
  for (const admin::Server& server : servers) names.push_back(table.task_of(server));
  CHECK(names == Lines{"m", "m.web", "g", "g", "k", "k", "k.other", "shoal-"});
  CHECK(table.row("k").servers.size() == 2);
  CHECK(table.row("k").member == nullptr);
  CHECK(table.row("m").member == members.data());
  CHECK(table.row("nobody").servers.empty());
}

TEST_CASE("a key that looks like a further key is a task of its own if it has other tags") {
  std::vector<admin::Server> servers = {keyed("w", "web"), keyed("w.api", "api")};
  servers[1].tags = admin::TagPairs{{"version", "v7"}};
  CHECK(TaskTable(servers).rows().size() == 2);
  complete_servers(servers, {task("w")});
  CHECK(Lines{servers[0].node, servers[1].node} == Lines{"w", ""});
}

TEST_CASE("an address says nothing about a server that is gone") {
  for (const std::size_t gone : {0U, 1U}) {
    std::vector<admin::Server> servers = {serving("g", "web"), keyed("k", "web")};
    servers[1].address = servers[0].address;
    servers[gone].state = admin::ServerState::kGone;
    CHECK(TaskTable(servers).task_of(servers[1]) == "k");
  }
}

TEST_CASE("only a running member gives its name to the servers of its keys") {
  std::vector<admin::Server> servers = {keyed("m.api", "api"), keyed("f", "web"), keyed("k", "web")};
  std::vector<admin::Member> members = {task("m"), task("f")};
  members[1].status = admin::MemberState::kFailed;
  complete_servers(servers, members);
  CHECK(Lines{servers[0].node, servers[1].node, servers[2].node} == Lines{"m", "", ""});
}

TEST_CASE("wait, deploy, drain and explain see the same tasks in generated clusters") {
  share::Share tag;
  REQUIRE(share::parse_tag("version=v1", tag).empty());
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    const std::size_t count = 1 + rng.below(std::uint64_t{8});
    const ClusterSnapshot cluster = random_cluster(rng, count);
    const std::vector<admin::Server> servers = cluster.servers();
    SteerOptions drain;
    drain.wish = "drain";
    drain.tags = {"version=v1"};
    const Lines drained = choose_tasks(drain, cluster.members, servers, {}).tasks;
    CHECK(drained.size() == count);
    CHECK(judge_wait({WaitGoal::Kind::kServing, 1, {}, {}, {}}, cluster).tasks == count);
    const DeployTasks deployed = deploy_tasks({cluster, {}, {}}, "api", tag);
    CHECK(names_where(deployed, [](const DeployTask& one) { return one.is_new(); }) == drained);
    for (const std::string& name : drained) CHECK(explanation_of(name, servers, {}).servers.size() == 4);
  }
}

}  // namespace shoal::cli::task_table_test
