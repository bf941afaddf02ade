#include "cli/tasks/task_names.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/ascii.h"
#include "cli/tasks/task_table.h"
#include "config/text.h"
#include "config/unit_names.h"

namespace shoal::cli {
namespace {

/// Returns true if the server is a slot of a `server-template`, which may hold a different task in each HAProxy. We
/// recognize slots by name. Servers that shoal adds dynamically are named <prefix><node>-<start time>, where a hash
/// replaces a node name that HAProxy would reject. Any other name is a slot's.
bool is_template_slot(const admin::Server& server) {
  constexpr std::size_t kHashDigits = 16;
  const std::string_view stem = std::string_view(server.server).substr(0, server.server.rfind('-'));
  const bool has_hash = stem.size() > kHashDigits &&
                        stem.find_first_not_of("0123456789abcdef", stem.size() - kHashDigits) == std::string_view::npos;
  return !has_hash && !(stem.size() > server.node.size() && stem.ends_with(server.node));
}

ResolvedTask unknown_task(std::string_view name, std::vector<std::string_view> known,
                          std::span<const admin::Server> servers) {
  const bool has_backend = name.find('/') != std::string_view::npos;
  std::vector<std::string> server_names;
  for (const admin::Server& server : servers) {
    if (server.node.empty() || server.server.empty()) continue;
    server_names.push_back(has_backend && !server.pool.empty() ? server.pool + "/" + server.server : server.server);
  }
  known.insert(known.end(), server_names.begin(), server_names.end());
  return {{}, 404, unknown_name_error(name, known)};
}

/// Returns nullopt if none of the `nodes` is a task of a unit with this name.
std::optional<ResolvedTask> task_of_unit(std::string_view name, const std::vector<std::string_view>& nodes) {
  std::set<std::string_view> found;
  for (const std::string_view node : nodes) {
    if (config::is_unit_of_node(name, node)) found.insert(node);
  }
  if (found.empty()) return std::nullopt;
  std::string list;
  for (const std::string_view node : found) list.append(list.empty() ? "" : ", ").append(node);
  if (found.size() == 1) return ResolvedTask{list, 200, {}};
  return ResolvedTask{
      {}, 409, "several tasks have the unit " + config::in_quotes(name) + "; name one of them: " + list};
}

/// Formats the command for the user to paste into a shell. A node name with special characters is replaced by "NODE".
std::string command_text(const SteerCommand& command, std::string_view node) {
  const auto is_plain = [](char c) {
    return is_ascii_letter(c) || is_ascii_digit(c) || c == '-' || c == '.' || c == '_' || c == ':';
  };
  std::string out = "`shoal " + (command.weight > 0 ? "weight" : command.verb);
  out.append(" ").append(std::all_of(node.begin(), node.end(), is_plain) ? node : "NODE");
  if (command.weight > 0) out.append(" ").append(std::to_string(command.weight));
  return out.append(command.stop ? " --stop`" : "`");
}

}  // namespace

bool is_server_named(const admin::Server& server, std::string_view name) {
  if (server.server.empty()) return false;
  return name == server.server || (!server.pool.empty() && name == server.pool + "/" + server.server);
}

std::string suggest_name(std::string_view name, const std::vector<std::string_view>& known) {
  std::string_view best = config::nearest(name, known);
  if (!best.empty()) return config::did_you_mean(best);
  // `name` is not a simple typo, so look for a known name that contains it or is contained in it.
  std::size_t least_extra = std::string_view::npos;
  for (const std::string_view candidate : known) {
    const std::string_view shorter = candidate.size() < name.size() ? candidate : name;
    const std::string_view longer = candidate.size() < name.size() ? name : candidate;
    const std::size_t extra = longer.size() - shorter.size();
    if (shorter.empty() || extra >= least_extra || longer.find(shorter) == std::string_view::npos) continue;
    best = candidate;
    least_extra = extra;
  }
  return config::did_you_mean(best);
}

std::string unknown_name_error(std::string_view name, const std::vector<std::string_view>& known) {
  return "no member has this name: " + config::in_quotes(name) + " (`shoal members` lists them)" +
         suggest_name(name, known);
}

ResolvedTask resolve_task(std::string_view name, const std::vector<std::string_view>& nodes,
                          std::span<const admin::Server> servers, const std::vector<std::string_view>& alive) {
  if (std::find(nodes.begin(), nodes.end(), name) != nodes.end()) return {std::string(name), 200, {}};
  std::set<std::string> owners;  // An empty name stands for a task that is known only from etcd.
  bool may_differ = false;
  for (const admin::Server& server : servers) {
    if (!is_server_named(server, name)) continue;
    // A sidecar that has just started may list a server before it knows which task owns it.
    if (!server.node.empty() || !server.key.empty()) owners.insert(server.node);
    may_differ = may_differ || (server.proxies > 1 && is_template_slot(server));
  }
  if (owners.empty()) {
    if (std::optional<ResolvedTask> task = task_of_unit(name, alive)) return *task;
    const auto is_of_unit = [name](std::string_view node) { return config::is_unit_of_node(name, node); };
    // Return the unit's last task, so that the caller can say that it has stopped instead of that it is unknown.
    const auto former = std::find_if(nodes.rbegin(), nodes.rend(), is_of_unit);
    return former != nodes.rend() ? ResolvedTask{std::string(*former), 200, {}} : unknown_task(name, nodes, servers);
  }
  const std::string subject = "the server " + config::in_quotes(name);
  std::string list;
  for (const std::string& owner : owners) list.append(list.empty() ? "" : ", ").append(owner);
  if (list.empty())
    return {{}, 404, subject + " is known only from etcd; run the command at its task, with its node name"};
  if (owners.size() > 1 || may_differ) {
    return {{},
            409,
            subject + " is ambiguous: it can be a different task in each backend and each HAProxy; use a node name (" +
                list + ")"};
  }
  return {list, 200, {}};
}

ResolvedTask resolve_member(std::string_view name, const std::vector<admin::Member>& members,
                            std::span<const admin::Server> servers) {
  std::vector<std::string_view> nodes;
  std::vector<std::string_view> alive;
  for (const admin::Member& member : members) {
    nodes.push_back(member.name);
    if (member.status == admin::MemberState::kAlive) alive.push_back(member.name);
  }
  return resolve_task(name, nodes, servers, alive);
}

std::string etcd_server_error(const SteerCommand& command, std::span<const admin::Server> servers) {
  for (const admin::Server& server : servers) {
    if (server.key.empty() || (server.key != command.name && !is_server_named(server, command.name))) continue;
    std::string out = config::in_quotes(command.name);
    out.append(" comes from etcd, whose keys a sidecar does not change: run ")
        .append(command_text(command, TaskTable(servers).task_of(server)))
        .append(" on its task's host or in its container (")
        .append(server.address)
        .append("), and every sidecar follows");
    if (command.stop || command.weight > 0 || command.verb == "renew") return out;
    // A server that is not named after its etcd key is a `server-template` slot, whose name may differ between
    // HAProxies.
    const bool is_same_everywhere = server.server.find("etcd:") != std::string::npos;
    out.append(". If it is not a shoal task, send `set server ").append(server.pool).append("/");
    out.append(is_same_everywhere ? std::string_view(server.server) : "SERVER");
    return out.append(" state ").append(command.verb).append("` to each HAProxy's socket");
  }
  return {};
}

std::string unknown_without_gossip_error(const SteerCommand& command, std::string_view own_task,
                                         std::span<const admin::Server> servers) {
  std::string out;
  if (own_task.empty()) {
    std::vector<std::string_view> keys;
    for (const admin::Server& server : servers) keys.push_back(server.key);
    out.append("no key in etcd has this name: ").append(config::in_quotes(command.name));
    out.append(" (`shoal servers` lists them").append(suggest_name(command.name, keys));
    out.append("). A task that is out of rotation may have no key");
  } else {
    out.append("this task is ").append(config::in_quotes(own_task)).append(", and without gossip it knows no other");
  }
  return out.append(": run ")
      .append(command_text(command, command.name))
      .append(" on the host or in the container of the task with that node name");
}

}  // namespace shoal::cli
