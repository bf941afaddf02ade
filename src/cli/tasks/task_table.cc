#include "cli/tasks/task_table.h"

#include "base/no_backend.h"
#include "cli/control_text.h"

namespace shoal::cli {
namespace {

/// Returns NODE if the server's key is NODE.BACKEND or NODE.default, and the whole key otherwise.
std::string_view key_without_backend(const admin::Server& server) {
  const std::string_view key = server.key;
  for (const std::string& suffix : {"." + server.pool, std::string(".default")}) {
    if (key.ends_with(suffix)) return key.substr(0, key.size() - suffix.size());
  }
  return key;
}

/// Returns true if the address identifies the server's task. Once a server is gone, another task may have its address.
bool has_own_address(const admin::Server& server) {
  return !server.address.empty() && server.state != admin::ServerState::kGone;
}

}  // namespace

std::vector<admin::Server> ClusterSnapshot::servers() const {
  std::vector<admin::Server> all;
  for (const admin::SidecarServers& sidecar : sidecars)
    all.insert(all.end(), sidecar.servers.begin(), sidecar.servers.end());
  return all;
}

TaskTable::TaskTable(const ClusterSnapshot& snapshot) {
  std::vector<ServerAtSidecar> all;
  for (const admin::SidecarServers& sidecar : snapshot.sidecars) {
    for (const admin::Server& server : sidecar.servers) all.push_back({&sidecar, &server});
  }
  fill(snapshot.members, all);
}

TaskTable::TaskTable(std::span<const admin::Server> servers, std::span<const admin::Member> members) {
  std::vector<ServerAtSidecar> all;
  for (const admin::Server& server : servers) all.push_back({nullptr, &server});
  fill(members, all);
}

void TaskTable::fill(std::span<const admin::Member> members, const std::vector<ServerAtSidecar>& servers) {
  for (const admin::Member& member : members) {
    if (member.role() == MemberRole::kTask) rows_[member.name].member = &member;
  }
  for (const auto& [sidecar, server] : servers) {
    if (!server->key.empty()) keys_.emplace(server->key, server);
    if (!server->node.empty() && has_own_address(*server)) node_at_address_[server->address] = server->node;
  }
  for (const ServerAtSidecar& each : servers) rows_[task_of(*each.server)].servers.push_back(each);
}

const TaskRow& TaskTable::row(std::string_view name) const {
  static const TaskRow none;
  const auto found = rows_.find(name);
  return found == rows_.end() ? none : found->second;
}

std::string TaskTable::task_of(const admin::Server& server) const {
  if (!server.node.empty()) return server.node;
  std::string_view stem = key_without_backend(server);
  // All keys of a task have the same tags. With other tags, NODE.BACKEND is the name of another task.
  const auto first = keys_.find(stem);
  if (first != keys_.end() && first->second->tags && server.tags && first->second->tags != server.tags)
    stem = server.key;
  if (row(server.key).member != nullptr) return server.key;
  if (row(stem).member != nullptr) return std::string(stem);
  const auto named = node_at_address_.find(server.address);
  if (named != node_at_address_.end() && has_own_address(server)) return std::string(named->second);
  if (keys_.contains(stem)) return std::string(stem);
  return server.key.empty() ? server.server : server.key;
}

void complete_servers(std::vector<admin::Server>& servers, const std::vector<admin::Member>& members) {
  const TaskTable table(servers, members);
  for (admin::Server& server : servers) {
    if (server.node.empty() && server.key.empty()) continue;
    const admin::Member* const member = table.row(table.task_of(server)).member;
    if (member == nullptr || (server.node.empty() && !is_living_task(*member))) continue;
    if (!server.tags && !server.node.empty()) {
      server.tags = member->tags;
      std::erase_if(*server.tags, [](const auto& tag) { return admin::is_own_tag(tag.first); });
    }
    if (server.node.empty()) server.node = member->name;
  }
}

bool has_no_port(const admin::Member& member) { return tag_of(member, admin::kBackendsTag) == kNoBackend; }

bool is_living_task(const admin::Member& member) {
  return member.status == admin::MemberState::kAlive && member.role() == MemberRole::kTask;
}

}  // namespace shoal::cli
