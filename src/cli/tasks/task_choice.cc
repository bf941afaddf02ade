#include "cli/tasks/task_choice.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "base/pattern.h"
#include "cli/client/member_views.h"
#include "cli/control_text.h"
#include "cli/share/share_answer.h"
#include "cli/tasks/task_names.h"
#include "config/text.h"
#include "config/unit_names.h"
#include "share/rule.h"

namespace shoal::cli {
namespace {

/// Returns true if the command may be applied to this member. It is not an error to drain a task that is already
/// leaving, or to stop by name a task that has already left.
bool can_be_chosen(const SteerOptions& command, const admin::Member& member) {
  if (member.role() != MemberRole::kTask) return false;
  if (member.status == admin::MemberState::kLeaving) return command.wish != "ready";
  if (member.status == admin::MemberState::kLeft) return command.stop && !command.names.empty();
  return member.status == admin::MemberState::kAlive;
}

/// Adds the task called `name` to `out`, or adds an error if there is no such task.
void choose_by_name(const SteerOptions& command, const std::string& name, const std::vector<admin::Member>& members,
                    const std::vector<admin::Server>& servers, TaskChoice& out) {
  const ResolvedTask task = resolve_member(name, members, servers);
  const auto is_of_backend = [&name](const admin::Server& server) { return server.pool == name; };
  if (task.http_status == 404 && command.wish == "renew" &&
      std::any_of(servers.begin(), servers.end(), is_of_backend)) {
    out.errors.push_back(plain_text(name + " is a backend; `shoal renew --backend " + name + "` renews its tasks"));
    return;
  }
  if (task.node.empty()) {
    // A task that is known only from etcd is selected, as by choose_by_tags(), so that the other tasks are changed.
    for (const admin::Server& server : servers) {
      if (task.http_status != 404 || command.wish == "renew" || server.key.empty()) continue;
      if (server.key != name && !is_server_named(server, name)) continue;
      out.tasks.push_back(TaskTable(servers, members).task_of(server));
      return;
    }
    const SteerCommand typed{command.wish, name, command.stop};
    std::string error = task.http_status == 404 ? etcd_server_error(typed, servers) : "";
    if (error.empty() && is_without_gossip(members)) {
      error = unknown_without_gossip_error(typed, is_living_task(members[0]) ? members[0].name : "", servers);
    }
    // Several members without a port are this host's shoals without gossip.
    if (error.empty() && task.http_status == 404 && command.wish != "renew" && !members.empty() &&
        members[0].port == 0) {
      error = unknown_without_gossip_error(typed, "", servers);
    }
    out.errors.push_back(plain_text(error.empty() ? task.error : error));
    return;
  }
  const auto is_it = [&](const admin::Member& member) {
    return member.name == task.node && can_be_chosen(command, member);
  };
  if (std::any_of(members.begin(), members.end(), is_it)) {
    out.tasks.push_back(task.node);
  } else {
    out.errors.push_back(config::in_quotes(name) + " is not a running task; `shoal members` shows roles and status");
  }
}

/// Selects the tasks that have the command's tags, including tasks that have no server in HAProxy yet. Otherwise,
/// draining a bad version would miss a task that is still starting, and that task would serve later.
void choose_by_tags(const SteerOptions& command, const TaskTable& table, TaskChoice& out) {
  const auto is_named = [](const ServerAtSidecar& each) { return !each.server->node.empty(); };
  const auto is_tagged_key = [&command](const ServerAtSidecar& each) {
    const admin::Server& server = *each.server;
    return !server.key.empty() && server.state != admin::ServerState::kGone && server.tags &&
           has_all_tags(*server.tags, command.tags);
  };
  for (const auto& [name, task] : table.rows()) {
    const admin::Member* const member = task.member;
    // A task that is known only from etcd is selected too. The command cannot reach it, but the resulting error tells
    // the user where to run the command instead.
    if ((member != nullptr && can_be_chosen(command, *member) && has_all_tags(member->tags, command.tags)) ||
        (std::none_of(task.servers.begin(), task.servers.end(), is_named) &&
         std::any_of(task.servers.begin(), task.servers.end(), is_tagged_key))) {
      out.tasks.push_back(name);
    }
  }
}

/// Returns whether the task belongs to `backend`, according to a gossip tag that it publishes even before it has a
/// server. Returns nullopt if that tag is missing, or if the task uses the default backend and not all sidecars have
/// reported which backend that is.
std::optional<bool> joins_backend(const admin::Member& member, const std::string& backend,
                                  const std::vector<admin::SidecarShares>& shares) {
  const std::string listed(tag_of(member, admin::kBackendsTag));
  if (listed.empty()) return std::nullopt;
  const auto lists = [&listed](std::string_view name) {
    return (" " + listed + " ").find(" " + std::string(name) + " ") != std::string::npos;
  };
  if (lists(backend)) return true;
  if (!lists(admin::kDefaultBackend)) return false;
  bool have_all_told = !shares.empty();
  for (const admin::SidecarShares& sidecar : shares) {
    if (sidecar.default_backend == backend) return true;
    have_all_told = have_all_told && sidecar.default_backend.has_value();
  }
  return have_all_told ? std::optional(false) : std::nullopt;
}

void keep_those_of_backend(const SteerOptions& command, const TaskTable& table,
                           const std::vector<admin::SidecarShares>& shares, TaskChoice& out) {
  const auto is_in_backend = [&command](const ServerAtSidecar& each) { return each.server->pool == command.backend; };
  std::erase_if(out.tasks, [&](const std::string& task) {
    const TaskRow& row = table.row(task);
    const std::optional<bool> joins =
        row.member == nullptr ? std::nullopt : joins_backend(*row.member, command.backend, shares);
    if (joins.value_or(false) || std::any_of(row.servers.begin(), row.servers.end(), is_in_backend)) return false;
    if (!command.names.empty()) {
      out.errors.push_back(config::in_quotes(task) + " has no server" + choice_text({}, command.backend));
    } else if (row.servers.empty() && !joins.has_value()) {
      out.warnings.push_back(plain_text(task) +
                             " is skipped: it has no server, and its backend is not known; name it, without --backend");
    }
    return true;
  });
}

std::string_view value_in(const admin::TagPairs& tags, std::string_view name) {
  const auto found = std::find_if(tags.begin(), tags.end(), [name](const auto& tag) { return tag.first == name; });
  return found == tags.end() ? std::string_view() : found->second;
}

bool has_zero_share(const share::Rule& rule, const admin::TagPairs& tags) {
  return rule.wanted(rule.side_of([&tags](std::string_view name) { return value_in(tags, name); })) == 0;
}

/// Returns true if the backend has healthy servers, and each of them belongs to one of `tasks` and runs a version that
/// is set to get 0% of the requests. Backup servers are ignored.
bool is_served_only_by_standby(const admin::BackendShares& backend, const TaskTable& table,
                               const std::vector<std::string>& tasks) {
  share::Rule rule;
  if (!share::parse_rule(backend.rule, rule).empty()) return false;
  bool is_served = false;
  for (const auto& [name, task] : table.rows()) {
    for (const auto& [sidecar, server] : task.servers) {
      if (server->pool != backend.backend || server->proxies_in_rotation + server->proxies_standby == 0) continue;
      if (server->backup > 0) continue;
      if (!std::binary_search(tasks.begin(), tasks.end(), name)) return false;
      if (!server->tags || !has_zero_share(rule, *server->tags)) return false;
      is_served = true;
    }
  }
  return is_served;
}

/// Adds an error if the selected tasks are set to 0% of the requests but are a backend's last healthy tasks. An
/// operator who cleans up after a rollback assumes that such tasks are idle, but they get all requests if the old
/// version is gone.
void refuse_last_standby(const SteerOptions& command, const TaskTable& table,
                         const std::vector<admin::SidecarShares>& shares, TaskChoice& out) {
  std::set<std::string> refused;
  for (const admin::SidecarShares& sidecar : shares) {
    for (const admin::BackendShares& backend : sidecar.backends) {
      if (!is_served_only_by_standby(backend, table, out.tasks) || !refused.insert(backend.backend).second) continue;
      const std::string name = plain_text(backend.backend);
      std::string& error = out.errors.emplace_back("the tasks" + choice_text(command.tags, {}));
      error.append(" have a share of 0% but get all requests, because the backend ").append(name);
      error.append(" has no other healthy task; start the old version first. To empty the backend, name the tasks");
      if (!backend.is_from_settings) error.append(" or run `shoal share ").append(name).append(" --clear` first");
    }
  }
}

}  // namespace

bool has_all_tags(const admin::TagPairs& tags, const std::vector<std::string>& wanted) {
  return std::all_of(wanted.begin(), wanted.end(), [&tags](std::string_view one) {
    const std::size_t equals = one.find('=');
    const std::string_view pattern = one.substr(equals + 1);
    const auto is_it = [name = one.substr(0, equals)](const auto& tag) { return tag.first == name; };
    const auto found = std::find_if(tags.begin(), tags.end(), is_it);
    return found == tags.end() ? pattern.empty() : fits_pattern(pattern, found->second);
  });
}

std::string choice_text(const std::vector<std::string>& tags, const std::string& backend) {
  std::string out;
  for (const std::string& tag : tags) out.append(out.empty() ? " with " : " and ").append(plain_text(tag));
  return backend.empty() ? out : out + " in the backend " + plain_text(backend);
}

TaskChoice choose_tasks(const SteerOptions& command, const std::vector<admin::Member>& members,
                        const std::vector<admin::Server>& servers, const std::vector<admin::SidecarShares>& shares) {
  TaskChoice out;
  const TaskTable table(servers, members);
  for (const std::string& name : command.names) choose_by_name(command, name, members, servers, out);
  if (command.names.empty()) choose_by_tags(command, table, out);
  std::sort(out.tasks.begin(), out.tasks.end());
  out.tasks.erase(std::unique(out.tasks.begin(), out.tasks.end()), out.tasks.end());
  if (!command.backend.empty()) keep_those_of_backend(command, table, shares, out);
  if (command.names.empty() && !command.tags.empty() && command.wish != "ready" && command.wish != "renew") {
    refuse_last_standby(command, table, shares, out);
  }
  if (out.tasks.empty() && out.errors.empty()) {
    out.errors.push_back("there is no task" + choice_text(command.tags, command.backend) +
                         "; `shoal servers` shows the tags");
  }
  return out;
}

std::set<std::string> tasks_on_standby(const std::string& backend, const std::vector<std::string>& tasks,
                                       const TaskTable& table, const admin::ShareAnswer& shares) {
  share::Rule rule;
  for (const admin::SidecarShares& sidecar : shares.sidecars) {
    const admin::BackendShares* const own = backend_at(sidecar, backend);
    if (own != nullptr && rule.empty() && !share::parse_rule(own->rule, rule).empty()) rule = {};
  }
  // Members keep the rule too, so it is known even while no sidecar responds.
  if (rule.empty() && !share::parse_rule(shares.rule, rule).empty()) rule = {};
  std::set<std::string> spared;
  bool has_other_version = false;
  for (const std::string& name : tasks) {
    const TaskRow& row = table.row(name);
    const admin::TagPairs* tags = row.member != nullptr ? &row.member->tags : nullptr;
    bool is_backup = false;
    for (const auto& [sidecar, server] : row.servers) {
      if (server->pool != backend) continue;
      is_backup = is_backup || server->backup > 0;
      if (server->tags && server->state != admin::ServerState::kGone) tags = &*server->tags;
    }
    if (is_backup) continue;
    if (tags != nullptr && has_zero_share(rule, *tags)) {
      spared.insert(name);
    } else {
      has_other_version = true;
    }
  }
  if (!has_other_version) spared.clear();
  return spared;
}

std::map<std::string, std::set<std::string>> emptied_backends(const std::vector<admin::Server>& servers,
                                                              const std::vector<std::string>& names) {
  const auto is_named = [&names](const std::string& name) {
    return std::binary_search(names.begin(), names.end(), name);
  };
  std::map<std::string, std::set<std::string>> leaving;
  std::set<std::string> served;
  for (const admin::Server& server : servers) {
    // A standby server (healthy, but currently given no requests) counts too, because it takes over when no other
    // server is left.
    if (server.proxies_in_rotation + server.proxies_standby == 0) continue;
    // `told_by` says how a sidecar learned of the server. It is kUnknown if `servers` was reported by a task instead. A
    // task lists only its own servers, so we cannot tell whether the backend would become empty.
    const bool is_known = server.told_by != admin::ServerSource::kUnknown &&
                          (server.told_by != admin::ServerSource::kEtcd || !server.node.empty());
    const auto is_its_unit = [&server](const std::string& name) { return config::is_unit_of_node(name, server.node); };
    if (!is_named(server.node) && !is_named(server.server) && !is_named(server.pool + "/" + server.server) &&
        std::none_of(names.begin(), names.end(), is_its_unit)) {
      served.insert(server.pool);
    } else if (is_known) {
      leaving[server.pool].insert(server.node);
    }
  }
  std::erase_if(leaving, [&served](const auto& backend) { return served.contains(backend.first); });
  return leaving;
}

std::vector<std::string> last_server_warnings(const std::vector<admin::Server>& servers,
                                              const std::vector<std::string>& names, bool stops_tasks) {
  std::vector<std::string> out;
  for (const auto& [pool, nodes] : emptied_backends(servers, names)) {
    const std::string node = plain_text(*nodes.begin());
    const bool is_one = nodes.size() == 1;
    std::string& line = out.emplace_back();
    if (is_one) {
      line.append(node).append(" is the last server of the backend ");
    } else {
      line.append("these ").append(std::to_string(nodes.size())).append(" tasks are the last servers of the backend ");
    }
    line.append(plain_text(pool)).append(" in rotation: requests will fail until another is added");
    if (!stops_tasks) line.append("; `shoal ready").append(is_one ? " " + node : "").append("` undoes this");
  }
  return out;
}

}  // namespace shoal::cli
