// TaskTable says which task each server belongs to. Every command that counts, selects or awaits tasks uses it, so they
// all agree. A task is a `shoal task` process, and has one server for each of its backends at each sidecar.
//
// A sidecar names a server's task only if it has heard from the task by gossip. For any other server, the first of
// these rules that applies gives the name:
//   1. The server's etcd key is NODE, NODE.BACKEND or NODE.default, and NODE is a member.
//   2. Some sidecar names the task of a server with the same address.
//   3. The key is NODE.BACKEND or NODE.default, and NODE is another key.
//   4. The server is a task of its own, named after its key, or else after its name in HAProxy.
// Rules 1 and 3 do not join the keys NODE.BACKEND and NODE if their tags differ.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/servers.h"

namespace shoal::cli {

/// ClusterSnapshot holds the member list of one shoal, and the server lists that it has collected from all sidecars.
struct ClusterSnapshot {
  std::vector<admin::Member> members;
  std::vector<admin::SidecarServers> sidecars;
  // This records which sidecars lack which backends. Each entry is a key made by backend_at().
  std::set<std::string> absent_backends{};
  // These sidecars are absent, and their HAProxies may still be serving. They have no entry in `sidecars`.
  std::vector<std::string> absent_sidecars{};

  /// A server is listed once for each sidecar that has it.
  [[nodiscard]] std::vector<admin::Server> servers() const;
};

struct ServerAtSidecar {
  const admin::SidecarServers* sidecar;  // This is null if the table was made from a plain list of servers.
  const admin::Server* server;
};

struct TaskRow {
  const admin::Member* member = nullptr;  // This is null if the task is not in the member list.
  std::vector<ServerAtSidecar> servers;
};

/// The table points into the arguments of its constructor, which must outlive it.
class TaskTable {
 public:
  using Rows = std::map<std::string, TaskRow, std::less<>>;

  explicit TaskTable(const ClusterSnapshot& snapshot);
  explicit TaskTable(std::span<const admin::Server> servers, std::span<const admin::Member> members = {});

  /// Returns the tasks by name. They include the members that have no server yet, or have left.
  [[nodiscard]] const Rows& rows() const { return rows_; }
  /// Returns an empty row if there is no such task.
  [[nodiscard]] const TaskRow& row(std::string_view name) const;
  [[nodiscard]] std::string task_of(const admin::Server& server) const;

 private:
  void fill(std::span<const admin::Member> members, const std::vector<ServerAtSidecar>& servers);

  Rows rows_;
  std::map<std::string_view, std::string_view> node_at_address_;
  std::map<std::string_view, const admin::Server*> keys_;
};

/// Adds what the member list knows to a sidecar's servers: the names of running tasks whose etcd keys are all that the
/// sidecar has, and the tags that did not fit into the sidecar's answer.
void complete_servers(std::vector<admin::Server>& servers, const std::vector<admin::Member>& members);

[[nodiscard]] bool is_living_task(const admin::Member& member);
/// Returns true if the member is a task with task.listen = "off", which never has a server.
[[nodiscard]] bool has_no_port(const admin::Member& member);

}  // namespace shoal::cli
