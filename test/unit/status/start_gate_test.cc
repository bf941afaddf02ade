#include "status/sidecar/start_gate.h"

#include "doctest/doctest.h"

namespace shoal::status::start_gate_test {

using Tasks = std::vector<ReportedTask>;
using Lists = std::vector<admin::SidecarServers>;

ReportedTask task(const std::string& backend, const std::string& name, bool is_served) {
  return {.backend = backend, .node = name, .address = name + ":80", .is_served = is_served};
}

admin::SidecarServers serving(const Tasks& tasks) {
  admin::SidecarServers list;
  for (const ReportedTask& one : tasks) {
    admin::Server& server = list.servers.emplace_back();
    server.pool = one.backend;
    server.node = one.node;
    server.address = one.address;
    server.state = admin::ServerState::kServing;
  }
  return list;
}

bool passes(const Tasks& tasks, const Lists& others) { return why_cannot_serve(tasks, "shoal", &others).empty(); }

TEST_CASE("A sidecar passes without asking the others if it serves half of each backend") {
  CHECK(why_cannot_serve({}, "shoal", nullptr).empty());
  CHECK(why_cannot_serve({task("a", "1", true), task("a", "2", false)}, "shoal", nullptr).empty());
  CHECK(!why_cannot_serve({task("a", "1", true), task("b", "2", false)}, "shoal", nullptr).empty());
}

TEST_CASE("A task that a sidecar does not serve counts only if another sidecar serves it") {
  const Tasks tasks = {task("a", "1", true), task("b", "2", false)};
  CHECK(passes(tasks, {}));
  CHECK(passes(tasks, {serving({tasks[0]})}));
  CHECK(!passes(tasks, {serving({tasks[0]}), serving(tasks)}));
}

TEST_CASE("A sidecar must serve half as many of a backend's tasks as any other") {
  const Tasks tasks = {task("a", "1", true), task("a", "2", false), task("a", "3", false)};
  CHECK(passes(tasks, {serving({tasks[0], tasks[1]}), serving({tasks[2]})}));
  CHECK(!passes(tasks, {serving(tasks)}));
}

TEST_CASE("A server that the removal floor holds elsewhere counts only for an unready task") {
  Tasks tasks = {task("a", "1", true), task("b", "2", false)};
  Lists others = {serving(tasks)};
  others[0].servers[1].state = admin::ServerState::kHeld;
  CHECK(passes(tasks, others));
  tasks[1].is_unready = true;
  CHECK(!passes(tasks, others));
}

TEST_CASE("The default backend may have another name at another sidecar") {
  CHECK(!passes({task("a", "1", true), task("shoal", "2", false)}, {serving({task("old", "2", true)})}));
  CHECK(passes({task("a", "1", true), task("b", "1", false)}, {serving({task("a", "1", true)})}));
}

TEST_CASE("A backend that haproxy.backends leaves out counts only if nothing else is served") {
  Tasks tasks = {task("b", "2", false), task("a", "1", true)};
  tasks[0].is_excluded = true;
  CHECK(passes(tasks, {serving(tasks)}));
  CHECK(!passes({tasks[0]}, {serving(tasks)}));
}

TEST_CASE("A sidecar that serves nothing passes only if all others refuse the only task too") {
  const Tasks tasks = {task("a", "1", false)};
  admin::SidecarServers silent;
  silent.error = "it does not answer";
  CHECK(passes(tasks, {serving({})}));
  CHECK(!passes(tasks, {}));
  CHECK(!passes(tasks, {serving({}), silent}));
  CHECK(!passes({tasks[0], task("a", "2", false)}, {serving({})}));
}

}  // namespace shoal::status::start_gate_test
