#include "app/cli/renew_targets.h"

#include <algorithm>
#include <map>
#include <utility>

#include "admin/http_request.h"
#include "admin/status.h"
#include "app/cli/client/share_client.h"
#include "app/cli/client/shoal_choice.h"
#include "base/safe_text.h"
#include "cli/client/member_views.h"
#include "cli/control_text.h"
#include "cli/renew/renew_rotation.h"
#include "cli/tasks/task_choice.h"
#include "config/exit_codes.h"

namespace shoal::app {
namespace {

struct ReachableTasks {
  std::string socket;  // This control socket is used to fetch the sidecars' server lists.
  std::vector<admin::Member> members;
  std::map<std::string, std::string> sockets;  // This maps each member's name to the control socket that reaches it.
  std::vector<admin::Server> servers;
  bool has_sidecar = false;  // True if a sidecar returned its server list, or is absent and will be waited for.
};

/// Finds this host's tasks when gossip is off. No member can relay requests in that case, so each task must be reached
/// through its own socket. Returns an empty result if any local shoal uses gossip.
ReachableTasks tasks_without_gossip(const Client& client, const std::vector<std::string>& sockets) {
  ReachableTasks out;
  for (const std::string& socket : sockets) {
    const std::vector<admin::Member> members = client.at(socket).members();
    if (members.empty()) {
      client.host.print_problem("warning: the shoal at " + socket + " does not answer");
      continue;
    }
    if (!cli::is_without_gossip(members)) return {};
    const bool is_task = members[0].role() == MemberRole::kTask;
    if (out.socket.empty() || !is_task) out.socket = socket;
    if (!is_task) continue;
    out.members.push_back(members[0]);
    out.sockets[members[0].name] = socket;
  }
  return out;
}

std::optional<cli::Outcome> find_reachable(Client& client, std::string_view name, ReachableTasks& out) {
  const std::vector<std::string> here = control_sockets_here(client.host, client.loaded);
  if (here.size() > 1) out = tasks_without_gossip(client, here);
  if (out.members.empty()) {
    if (auto failure = client.connect(name)) return failure;
    out.socket = client.socket();
    auto members = client.ask<std::vector<admin::Member>>(request::kMembers);
    if (!members.ok()) return cli::failed(members.error());
    out.members = std::move(members.value());
    for (const admin::Member& member : out.members) out.sockets[member.name] = out.socket;
  }
  // Ignore a failure here, because tasks must remain renewable while no sidecar responds.
  if (const auto cluster = client.at(out.socket).fresh_cluster(request::kRenew.timeout); cluster.ok()) {
    out.servers = cluster.value().servers();
    out.has_sidecar = cli::has_answering_sidecar(cluster.value()) || !cluster.value().absent_sidecars.empty();
  }
  cli::complete_servers(out.servers, out.members);
  return std::nullopt;
}

/// Queries each task whose backends are still unknown. A task may drop the gossip tag kBackendsTag once it is ready, so
/// if no sidecar lists the task either, only the task itself knows its backends.
void ask_for_unknown_backends(const Client& client, const cli::SteerOptions& choice, ReachableTasks& reach) {
  for (admin::Member& member : reach.members) {
    if (!cli::is_living_task(member) || !cli::has_all_tags(member.tags, choice.tags)) continue;
    const auto is_its = [&member](const admin::Server& server) { return server.node == member.name; };
    if (!cli::tag_of(member, admin::kBackendsTag).empty()) continue;
    if (std::any_of(reach.servers.begin(), reach.servers.end(), is_its)) continue;
    Client relay = client.at(reach.sockets[member.name]);
    const auto report = ask_about_renewal(relay, member.name, admin::RenewAction::kCheck);
    if (report.ok()) member.tags.emplace_back(admin::kBackendsTag, report.value().backends);
  }
}

/// Adds an error for each matching task that gossip has declared failed while its worker still serves. The command
/// would otherwise pass over that task, and report success although the old program keeps getting requests.
void refuse_silent_tasks(const cli::SteerOptions& choice, const cli::TaskTable& table,
                         std::vector<std::string>& errors) {
  const auto serves = [&choice](const cli::ServerAtSidecar& each) {
    return each.server->proxies_in_rotation > 0 && (choice.backend.empty() || each.server->pool == choice.backend);
  };
  for (const auto& [name, row] : table.rows()) {
    if (row.member == nullptr || row.member->status != admin::MemberState::kFailed) continue;
    if (!cli::has_all_tags(row.member->tags, choice.tags)) continue;
    if (std::none_of(row.servers.begin(), row.servers.end(), serves)) continue;
    errors.push_back(plain_text(name) +
                     " serves, but does not answer gossip; mend or stop it, or name the other tasks");
  }
}

std::optional<cli::Outcome> find_own_task(Client& client, std::vector<cli::TaskRenewal>& tasks) {
  const ControlChoice choice = choose_control_socket(client, false);
  if (choice.failure && choice.candidates.empty()) return choice.failure;
  if (!choice.failure && !client.has_observer) {
    auto status = client.at(choice.socket).ask<admin::Status>(request::kStatus);
    if (!status.ok()) return cli::failed(status.error());
    if (status->task) {
      tasks.push_back({status->name, choice.socket});
      return std::nullopt;
    }
  }
  return cli::failed(config::kExitUsage,
                     "name the tasks to renew, or write --backend BACKEND; `shoal servers` lists both");
}

}  // namespace

Result<admin::RenewReport> ask_about_renewal(Client& client, const std::string& task, admin::RenewAction action,
                                             std::uint64_t id) {
  return client.ask<admin::RenewReport>(request::kRenew, to_json(admin::RenewRequest{task, action, id}));
}

Result<admin::RenewReport> ask_to_reload(Client& client, const std::string& task, std::uint64_t id,
                                         std::string_view variables) {
  constexpr std::size_t kPartSize = admin::HttpRequestParser::kBodyMax / 2;
  for (std::size_t at = 0;; at += kPartSize) {
    const bool is_last = at + kPartSize >= variables.size();
    const admin::RenewRequest part{task, is_last ? admin::RenewAction::kReload : admin::RenewAction::kCheck, id,
                                   std::string(variables.substr(at, kPartSize)), static_cast<std::uint32_t>(at)};
    auto report = client.ask<admin::RenewReport>(request::kRenew, to_json(part));
    if (is_last || !report.ok()) return report;
  }
}

std::optional<cli::Outcome> find_tasks_to_renew(const cli::SteerOptions& choice, Client& client,
                                                std::vector<cli::TaskRenewal>& tasks) {
  if (choice.names.empty() && choice.tags.empty() && choice.backend.empty()) return find_own_task(client, tasks);
  ReachableTasks reach;
  if (auto failure = find_reachable(client, choice.names.empty() ? "" : choice.names[0], reach)) return failure;
  admin::ShareAnswer shares;  // This provides each sidecar's default backend and traffic split.
  std::optional<Error> why_no_rule;
  if (!choice.backend.empty()) {
    ask_for_unknown_backends(client, choice, reach);
    Client member = client.at(reach.socket);
    auto answer = ShareClient(member, choice.backend).fetch();
    if (answer.ok()) shares = std::move(answer.value());
    if (!answer.ok()) why_no_rule = answer.error();
  }
  cli::TaskChoice chosen = cli::choose_tasks(choice, reach.members, reach.servers, shares.sidecars);
  for (const std::string& warning : chosen.warnings) client.host.print_problem("warning: " + warning);
  // A task without gossip cannot tell whether any sidecar is running, so check on its behalf. If none were running, the
  // task would switch to its new worker's port while HAProxy kept using the old port.
  if (!reach.has_sidecar && choice.names.empty() && !chosen.tasks.empty() &&
      cli::is_without_gossip({reach.members[0]})) {
    chosen.errors.emplace_back(
        "no sidecar answers through etcd, so HAProxy might not learn the new workers' ports; start the sidecar, or "
        "name the tasks to renew them anyway");
  }
  const bool spares_standby = choice.names.empty() && choice.tags.empty();
  if (spares_standby && why_no_rule && chosen.tasks.size() > 1) {
    return cli::failed(why_no_rule->code, "nothing was changed, because it is not known which tasks are on standby (" +
                                              why_no_rule->message + "); try again, or name the tasks");
  }
  const cli::TaskTable table(reach.servers, reach.members);
  if (choice.names.empty()) refuse_silent_tasks(choice, table, chosen.errors);
  if (!chosen.errors.empty()) {
    chosen.errors.emplace_back("nothing was changed");
    return cli::Outcome{cli::kExitFailed, {}, chosen.errors};
  }
  // Skip tasks whose traffic share is 0% (on standby), unless the user selected them by name or tag. A rollback sends
  // traffic back to these tasks, so they must keep running the old program.
  std::set<std::string> spared;
  if (spares_standby) spared = cli::tasks_on_standby(choice.backend, chosen.tasks, table, shares);
  for (const std::string& name : chosen.tasks) {
    tasks.push_back({name, reach.sockets[name]});
    if (!spared.contains(name)) continue;
    tasks.back().result = cli::TaskRenewal::Result::kSkipped;
    tasks.back().report.reason = "it has a share of 0% while another version serves; name it to renew it";
  }
  return std::nullopt;
}

}  // namespace shoal::app
