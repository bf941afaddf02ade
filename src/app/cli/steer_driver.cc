#include "app/cli/steer_driver.h"

#include <algorithm>
#include <cerrno>
#include <map>

#include "admin/haproxies.h"
#include "admin/status.h"
#include "app/cli/client/share_client.h"
#include "app/cli/confirmation.h"
#include "app/cli/ejection_report.h"
#include "app/cli/etcd_tasks.h"
#include "app/cli/wait_driver.h"
#include "cli/control_text.h"
#include "cli/show/control_answer.h"
#include "cli/steer/consent_text.h"
#include "cli/tasks/task_choice.h"

namespace shoal::app {
namespace {

constexpr Duration kWarningWait = 1s;        // This is short because the query only serves to print a warning.
constexpr Duration kEjectionQueryWait = 3s;  // Querying all sidecars through etcd can take 2.5 s.

/// Fetches each sidecar's traffic rules and default backend. Returns an empty list if they are not needed to select the
/// tasks, or if the query fails.
std::vector<admin::SidecarShares> fetch_shares(const cli::SteerOptions& command, Client& client) {
  if (command.backend.empty() && (command.tags.empty() || command.wish == "ready")) return {};
  Result<admin::ShareAnswer> answer = ShareClient(client, {}).fetch();
  if (!answer.ok()) return {};
  return std::move(answer.value().sidecars);
}

/// If the client's shoal is itself one of `tasks`, moves it to the end of that list and returns true. It relays our
/// commands to the other tasks, so it must be stopped last.
bool put_asked_task_last(Client& client, std::vector<std::string>& tasks) {
  const auto status = client.ask<admin::Status>(request::kStatus);
  if (!status.ok()) return false;
  const auto asked = std::find(tasks.begin(), tasks.end(), status.value().name);
  if (asked == tasks.end()) return false;
  std::iter_swap(asked, tasks.end() - 1);
  return true;
}

bool is_leaving_or_left(Client& client, const std::string& task) {
  const std::vector<admin::Member> members = client.members();
  return std::any_of(members.begin(), members.end(), [&task](const admin::Member& member) {
    return member.name == task &&
           (member.status == admin::MemberState::kLeaving || member.status == admin::MemberState::kLeft);
  });
}

struct SteerResult {
  std::string error{};               // This is empty on success.
  int exit_code = cli::kExitFailed;  // This counts only with `error`.
  bool task_is_stopping = false;
};

/// Sends the command to one task. If the client's shoal does not respond, sets `lost` to the exit code for that, so
/// that later calls are skipped.
SteerResult steer_one(const cli::SteerOptions& command, Client& client, const std::string& task, int& lost) {
  if (lost != 0) return {"skipped: the running shoal does not answer", lost};
  const std::string body = to_json(admin::SteerRequest{task, command.wish, command.stop});
  const Result<cli::ControlReply> reply = client.send_to_each({client.socket()}, request::kSteer, body).front();
  if (!reply.ok()) {
    lost = reply.error().code;
    return {reply.error().message, lost};
  }
  if (cli::is_confirmation(reply.value())) return {};
  const Error error = cli::error_in(reply.value());
  if (error.kind != ErrorKind::kStopping && !is_leaving_or_left(client, task)) return {error.message, error.code};
  if (command.wish != "ready") return {};  // A stopping task leaves rotation anyway.
  return {std::string(admin::kTaskIsStopping), cli::kExitFailed, true};
}

/// Sends the command to one task. A task on this host that uses etcd without gossip is reached through its own control
/// socket, and any other task through the member that `client` talks to.
SteerResult steer_by_best_way(const cli::SteerOptions& command, Client& client, const EtcdTasks& direct,
                              const std::string& task, int& lost) {
  const std::string socket = direct.socket_of(task);
  if (socket.empty()) return steer_one(command, client, task, lost);
  Client own = client.at(socket);
  int task_lost = 0;
  return steer_one(command, own, task, task_lost);
}

/// Sends the command to each task, and returns the tasks for which it succeeded.
std::vector<std::string> steer_each(const cli::SteerOptions& command, Client& client, const EtcdTasks& direct,
                                    const std::vector<std::string>& tasks, JsonWriter& json, cli::Outcome& out) {
  json.key("tasks");
  json.begin_array();
  std::vector<std::string> done;
  int lost = 0;
  for (const std::string& task : tasks) {
    const auto [error, exit_code, task_is_stopping] = steer_by_best_way(command, client, direct, task, lost);
    if (task_is_stopping && command.names.empty()) {
      out.errors.push_back("note: " + plain_text(task) + " is skipped: " + error);
      continue;
    }
    json.begin_object();
    json.text("name", task);
    json.text("error", error);
    json.end_object();
    if (error.empty()) {
      done.push_back(task);
      out.out += plain_text(task) + ": " + (command.stop ? "stop" : command.wish) + "\n";
    } else {
      cli::add_failure(out, exit_code);
      out.errors.push_back(plain_text(task) + ": " + error);
    }
  }
  json.end_array();
  const bool is_partly_done = !done.empty() && out.exit_code != 0;
  const bool are_all_skipped = done.empty() && out.exit_code == 0;
  if (is_partly_done || are_all_skipped) out.exit_code = cli::kExitFailed;
  return done;
}

cli::WaitGoal goal_of(const cli::SteerOptions& command, std::vector<std::string> tasks) {
  cli::WaitGoal goal;
  if (command.wish != "ready") goal.kind = command.stop ? cli::WaitGoal::Kind::kEnded : cli::WaitGoal::Kind::kGone;
  goal.count = static_cast<std::uint32_t>(tasks.size());
  std::sort(tasks.begin(), tasks.end());
  goal.names = std::move(tasks);
  return goal;
}

/// Returns a warning if the task is a backend's last server, as far as the client's shoal knows.
std::string last_server_warning(Client& client, std::string_view name, bool stops_task) {
  const auto servers = client.ask<std::vector<admin::Server>>(request::kServers.within(kWarningWait));
  if (!servers.ok()) return {};
  const std::vector<std::string> warnings = cli::last_server_warnings(servers.value(), {std::string(name)}, stops_task);
  return warnings.empty() ? "" : warnings[0];
}

/// Prompts for confirmation, if needed, of a command that names a single task. Returns a failed outcome if the user
/// declines, and nullopt to proceed.
std::optional<cli::Outcome> ask_about_one_task(const cli::SteerOptions& command, Client& client) {
  if (!may_need_consent(command)) return std::nullopt;
  const Result<cli::ClusterSnapshot> cluster = client.fresh_cluster(request::kSteer.timeout);
  // Skip the prompt if the query fails, because the command must work even when no sidecar responds.
  if (!cluster.ok()) return std::nullopt;
  const std::vector<admin::Server> servers = cluster.value().servers();
  return ask_for_consent(command, servers, cli::choose_tasks(command, cluster.value().members, servers, {}).tasks);
}

/// Sends a command that names one task, which the client's shoal cannot reach, to that task's own socket. Returns
/// nullopt unless the task uses only etcd and runs on this host.
std::optional<Result<cli::ControlReply>> steer_directly(const cli::SteerOptions& command, Client& client) {
  EtcdTasks direct(client);
  if (direct.processes().empty()) return std::nullopt;
  Result<cli::ClusterSnapshot> cluster = client.fresh_cluster(request::kSteer.timeout);
  if (!cluster.ok()) cluster = cli::ClusterSnapshot();
  direct.join(cluster.value(), command.names);
  const std::vector<std::string> tasks = cli::choose_tasks(command, cluster->members, cluster->servers(), {}).tasks;
  const std::string socket = tasks.empty() ? "" : direct.socket_of(tasks[0]);
  if (socket.empty()) return std::nullopt;
  const std::string body = to_json(admin::SteerRequest{tasks[0], command.wish, command.stop});
  return client.send_to_each({socket}, request::kSteer, body).front();
}

cli::Outcome steer_named_task(const cli::SteerOptions& command, Client& client) {
  const std::string& task = command.names[0];
  if (auto called_off = ask_about_one_task(command, client)) return *std::move(called_off);
  const std::string warning = command.wish == "ready" ? "" : last_server_warning(client, task, command.stop);
  cli::ClusterSnapshot before;
  if (command.wish == "ready") {
    // Ignore a failure here, because the command must work even when no sidecar responds.
    if (auto cluster = client.fresh_cluster(kEjectionQueryWait); cluster.ok()) before = std::move(cluster.value());
  }
  const auto tell = [&](const cli::ControlReply& reply, cli::Format format) {
    const Result<cli::ControlReply> last =
        reply.status == 404 ? steer_directly(command, client).value_or(reply) : reply;
    if (!last.ok()) return cli::failed(last.error());
    cli::Outcome out = cli::tell_done(last.value(), format);
    if (!warning.empty() && out.exit_code != cli::kExitFailed)
      out.errors.insert(out.errors.begin(), "warning: " + warning);
    if (out.exit_code == 0 && !before.sidecars.empty()) {
      const std::vector<admin::Server> servers = before.servers();
      out.errors = report_ejections(client, cli::choose_tasks(command, before.members, servers, {}).tasks, servers);
    }
    return out;
  };
  return client.tell({"/v1/steer"}, tell, to_json(admin::SteerRequest{task, command.wish, command.stop}));
}

/// Returns an error if a tag selects tasks with a share of 0% to be stopped while a sidecar is absent. The operator
/// takes them for idle, but that sidecar may have missed the rule, and its HAProxy may have no other server.
std::string why_not_to_stop(const cli::SteerOptions& command, const cli::ClusterSnapshot& cluster,
                            const admin::ShareAnswer& shares, const std::vector<std::string>& tasks) {
  if (!command.stop || !command.names.empty() || cluster.absent_sidecars.empty()) return {};
  const cli::TaskTable table(cluster);
  std::map<std::string, std::vector<std::string>> tasks_of_backends;
  for (const admin::Server& server : cluster.servers()) tasks_of_backends[server.pool].push_back(table.task_of(server));
  for (const auto& [backend, all] : tasks_of_backends) {
    for (const std::string& task : cli::tasks_on_standby(backend, all, table, shares)) {
      if (!std::binary_search(tasks.begin(), tasks.end(), task)) continue;
      const std::string& sidecar = cluster.absent_sidecars.front();
      std::string text = task;
      text.append(" has a share of 0%, but may still get the requests of the sidecar ").append(sidecar).append(": ");
      return plain_text(text).append(admin::absence_text(sidecar)).append(". To stop the tasks anyway, name them");
    }
  }
  return {};
}

cli::Outcome steer_set(const cli::SteerOptions& command, Client& client) {
  EtcdTasks direct(client);
  Result<cli::ClusterSnapshot> cluster = client.fresh_cluster(request::kSteer.timeout);
  if (!cluster.ok()) return cli::failed(cluster.error());
  direct.join(cluster.value(), command.names);
  const std::vector<admin::Server> servers = cluster.value().servers();
  admin::ShareAnswer shares;
  shares.sidecars = fetch_shares(command, client);
  cli::TaskChoice choice = cli::choose_tasks(command, cluster.value().members, servers, shares.sidecars);
  if (std::string why = why_not_to_stop(command, cluster.value(), shares, choice.tasks); !why.empty()) {
    choice.errors.push_back(std::move(why));
  }
  cli::Outcome out{0, {}, choice.errors};
  for (const std::string& line : choice.warnings) out.errors.push_back("warning: " + line);
  if (!choice.errors.empty()) {
    out.exit_code = cli::kExitFailed;
    out.errors.emplace_back("nothing was changed");
    return out;
  }
  if (auto called_off = ask_for_consent(command, servers, choice.tasks)) return *std::move(called_off);
  if (const std::string line = cli::several_backends_warning(command, servers, choice.tasks);
      !line.empty() && !may_need_consent(command)) {
    out.errors.push_back("warning: " + line);
  }
  std::vector<LocalTask> local = direct.processes();
  if (command.stop && command.waits) {
    for (const LocalTask& task : local_tasks(client, servers)) {
      if (direct.socket_of(task.name).empty()) local.push_back(task);
    }
  }
  const bool stops_asked_task = command.stop && put_asked_task_last(client, choice.tasks);
  client.host.say_if_interrupted("what the tasks were told is not undone; `shoal servers` shows their states");
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  cli::WaitGoal goal = goal_of(command, steer_each(command, client, direct, choice.tasks, json, out));
  goal.ends_with_asked_task = stops_asked_task && goal.names == std::vector{choice.tasks.back()};
  if (command.wish != "ready") {
    for (const std::string& line : cli::last_server_warnings(servers, goal.names, command.stop))
      out.errors.push_back("warning: " + line);
  } else {
    for (std::string& line : report_ejections(client, goal.names, servers)) out.errors.push_back(std::move(line));
  }
  if (command.waits && !goal.names.empty()) wait_for_goal(client, command.timeout, goal, json, out, {local});
  json.end_object();
  if (client.format.json) out.out = text + "\n";
  return out;
}

}  // namespace

void stop_tasks_through(Client& client, std::vector<std::string> tasks, cli::WaitGoal& goal, cli::Outcome& out) {
  cli::SteerOptions command;
  command.wish = "drain";
  command.stop = true;
  goal.ends_with_asked_task = put_asked_task_last(client, tasks);
  int lost = 0;
  for (const std::string& task : tasks) {
    const std::string error = steer_one(command, client, task, lost).error;
    if (error.empty()) {
      goal.names.insert(std::lower_bound(goal.names.begin(), goal.names.end(), task), task);
    } else {
      out.exit_code = cli::kExitFailed;
      out.errors.push_back(plain_text(task) + ": " + error);
    }
  }
}

cli::Outcome run_steer(const cli::SteerOptions& command, Client& client) {
  cli::Outcome failure;
  std::optional<Client> member = connect_to_steer(client, command.names.empty() ? "" : command.names[0], failure);
  if (!member) return failure;
  const bool is_one_request = command.names.size() == 1 && command.backend.empty() && !command.waits;
  return is_one_request ? steer_named_task(command, *member) : steer_set(command, *member);
}

}  // namespace shoal::app
