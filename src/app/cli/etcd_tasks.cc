#include "app/cli/etcd_tasks.h"

#include <algorithm>
#include <utility>

#include "app/cli/client/shoal_choice.h"
#include "cli/client/member_views.h"
#include "cli/control_text.h"
#include "config/etcd_folder.h"

namespace shoal::app {
namespace {

constexpr Duration kEtcdStatusWait = 2s;  // A shoal that hangs delays the command by this time.

/// Returns the folder that the etcd.prefix of the task called `name` stands for.
std::string prefix_of_task(const std::string& key, const std::string& name) {
  // The key ends with the name, unless the task has found it taken and has appended a suffix.
  const std::size_t end = key.ends_with(name) ? key.size() - name.size() : key.rfind(name + "-");
  return config::etcd_folder(key.substr(0, end));
}

/// Returns the shoal's etcd.prefix with a final slash, or nullopt if the shoal is silent or does not use etcd.
std::optional<std::string> etcd_prefix_of(Client& client) {
  const auto status = client.ask<admin::Status>(request::kStatus.within(kEtcdStatusWait));
  if (!status.ok()) return std::nullopt;
  const admin::Status& own = status.value();
  if (own.sidecar && own.sidecar->etcd) return config::etcd_folder(own.sidecar->etcd->prefix);
  if (!own.task || !own.task->etcd) return std::nullopt;
  return prefix_of_task(own.task->etcd->key, own.name);
}

std::optional<std::string> etcd_prefix_of_cluster(Client& client) {
  const config::Etcd& settings = client.loaded.config.etcd;
  if (client.has_observer && !settings.endpoints.empty()) return config::etcd_folder(settings.prefix);
  return etcd_prefix_of(client);
}

bool is_task_of_cluster(const admin::TaskStatus& task, const std::string& name, const std::string& prefix,
                        const cli::ClusterSnapshot& cluster) {
  const std::optional<admin::EtcdKey>& key = task.etcd;
  if (!key) return false;
  bool has_list = false;
  for (const admin::SidecarServers& sidecar : cluster.sidecars) {
    has_list = has_list || (sidecar.error.empty() && sidecar.doubt.empty());
    for (const admin::Server& server : sidecar.servers) {
      for (const admin::ServiceRow& service : task.services) {
        // The address of a task without a key may belong to another program.
        const bool is_listed = server.address == service.address && server.state != admin::ServerState::kGone;
        if (is_listed && key->registered) return true;
      }
    }
  }
  // A task that is starting or drained has no key. A key that no sidecar lists is in another etcd.
  return prefix_of_task(key->key, name) == prefix &&
         !(has_list && key->registered && task.wish.empty() && task.drain.empty());
}

/// Returns a value for the tag admin::kBackendsTag, which a ready task omits even if no sidecar lists it.
std::string backends_in(const admin::TaskStatus& status) {
  std::string text;
  for (const admin::ServiceRow& service : status.services) {
    text.append(text.empty() ? "" : " ");
    text.append(service.pool.empty() ? admin::kDefaultBackend : std::string_view(service.pool));
  }
  return text;
}

}  // namespace

EtcdTasks::EtcdTasks(Client& client) {
  const std::optional<std::string> prefix = etcd_prefix_of_cluster(client);
  if (!prefix) return;
  prefix_ = *prefix;
  for (const LocalTask& process : local_tasks(client, {})) {
    Client direct = client.at(process.socket);
    const std::vector<admin::Member> members = direct.members();
    if (!cli::is_without_gossip(members)) continue;
    const auto status = direct.ask<admin::Status>(request::kStatus.within(kEtcdStatusWait));
    if (!status.ok()) continue;
    const std::optional<admin::TaskStatus>& task = status.value().task;
    if (task) tasks_.push_back({process, members[0], *task});
  }
}

void EtcdTasks::join(cli::ClusterSnapshot& cluster, const std::vector<std::string>& names) {
  std::vector<Task> kept;
  const auto keep = [&kept](const Task& task) {
    const auto has_its_name = [&task](const Task& other) { return other.member.name == task.member.name; };
    if (std::none_of(kept.begin(), kept.end(), has_its_name)) kept.push_back(task);
  };
  for (const Task& task : tasks_) {
    if (is_task_of_cluster(task.status, task.member.name, prefix_, cluster)) keep(task);
  }
  const cli::TaskTable table(cluster);
  std::vector<std::string> unknown = names;
  std::erase_if(unknown, [&table](const std::string& name) {
    return table.row(name).member != nullptr || !table.row(name).servers.empty();
  });
  for (const Task& task : tasks_) {
    if (std::find(unknown.begin(), unknown.end(), task.member.name) != unknown.end()) keep(task);
  }
  tasks_ = std::move(kept);
  for (Task& task : tasks_) {
    task.process.has_server = true;
    if (cli::tag_of(task.member, admin::kBackendsTag).empty()) {
      task.member.tags.emplace_back(admin::kBackendsTag, backends_in(task.status));
    }
    const auto is_it = [&task](const admin::Member& member) { return member.name == task.member.name; };
    const auto known = std::find_if(cluster.members.begin(), cluster.members.end(), is_it);
    (known == cluster.members.end() ? cluster.members.emplace_back() : *known) = task.member;
  }
  if (tasks_.empty()) return;
  for (admin::SidecarServers& sidecar : cluster.sidecars) cli::complete_servers(sidecar.servers, cluster.members);
}

std::string EtcdTasks::socket_of(std::string_view name) const {
  for (const Task& task : tasks_) {
    if (task.member.name == name) return task.process.socket;
  }
  return {};
}

std::vector<LocalTask> EtcdTasks::processes() const {
  std::vector<LocalTask> out;
  out.reserve(tasks_.size());
  for (const Task& task : tasks_) out.push_back(task.process);
  return out;
}

bool is_in_etcd_cluster(Client& task, Client& member, const cli::ClusterSnapshot& cluster) {
  const std::optional<std::string> prefix = etcd_prefix_of_cluster(member);
  const auto status = task.ask<admin::Status>(request::kStatus.within(kEtcdStatusWait));
  if (!prefix || !status.ok()) return false;
  const std::optional<admin::TaskStatus>& own = status.value().task;
  return own && is_task_of_cluster(*own, status.value().name, *prefix, cluster);
}

std::optional<Client> connect_to_steer(Client& client, std::string_view task, cli::Outcome& failure) {
  std::optional<cli::Outcome> refusal = client.connect(task);
  if (!refusal) return client;
  failure = *std::move(refusal);
  std::string chosen;
  std::optional<std::string> common_prefix;
  for (const std::string& socket : control_sockets_here(client.host, client.loaded)) {
    Client direct = client.at(socket);
    const std::vector<admin::Member> members = direct.members();
    if (members.empty()) continue;
    const std::optional<std::string> prefix = etcd_prefix_of(direct);
    if (!cli::is_without_gossip(members) || !prefix || (common_prefix && prefix != common_prefix)) return std::nullopt;
    common_prefix = prefix;
    // Prefer a sidecar, because it outlives the tasks.
    if (chosen.empty() || members[0].role() == MemberRole::kSidecar) chosen = socket;
  }
  if (chosen.empty()) return std::nullopt;
  return client.at(chosen);
}

}  // namespace shoal::app
