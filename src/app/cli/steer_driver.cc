#include "app/cli/steer_driver.h"

#include <algorithm>
#include <cerrno>

#include "admin/status.h"
#include "app/cli/cluster_look.h"
#include "app/cli/confirmation.h"
#include "app/cli/control_client.h"
#include "app/cli/ejection_report.h"
#include "app/cli/share_client.h"
#include "app/cli/wait_driver.h"
#include "cli/control_text.h"
#include "cli/show/control_answer.h"
#include "cli/steer/consent_text.h"
#include "cli/tasks/task_choice.h"

namespace shoal::app {
namespace {

// The queried shoal reports an unresponsive task after about 5 s. We wait longer in order to receive that error.
constexpr Duration kSteerAnswerWait = 7s;
constexpr Duration kWarningWait = 1s;       // This is short because the query only serves to print a warning.
constexpr Duration kEjectionLookWait = 3s;  // Querying all sidecars through etcd can take 2.5 s.

/// Fetches the member list and the servers of all sidecars. On failure, Error::code is the command's exit code.
Result<void> look_for_tasks(const cli::SteerOptions& command, const std::string& socket,
                            std::vector<admin::Member>& members, std::vector<admin::Server>& servers) {
  Result<cli::ClusterSnapshot> look = look_at_cluster_afresh(socket, kSteerAnswerWait);
  if (look.ok()) {
    members = std::move(look.value().members);
    servers = all_servers(look.value());
    return {};
  }
  if (command.waits || look.error().code != cli::kExitFailed) return look.error();
  // The running shoal is too old to query all sidecars. Fall back to /v1/servers, which covers only one sidecar.
  const auto of_members = ask_for(socket, "/v1/members");
  const auto of_servers = ask_for(socket, "/v1/servers");
  if (!of_members.ok()) return Error{exit_code_without_reply(of_members.error()), of_members.error().message};
  if (!admin::from_json(of_members.value(), members)) return Error{cli::kExitFailed, cli::kNoShoalAnswers};
  if (!of_servers.ok() || !admin::from_json(of_servers.value(), servers)) servers.clear();
  return {};
}

/// Fetches each sidecar's traffic rules and default backend. Returns an empty list if they are not needed to select the
/// tasks, or if the query fails.
std::vector<admin::SidecarShares> look_for_shares(const cli::SteerOptions& command, const std::string& socket) {
  if (command.backend.empty() && (command.tags.empty() || command.wish == "ready")) return {};
  Result<admin::ShareAnswer> answer = ShareClient(socket, {}).look();
  if (!answer.ok()) return {};
  return std::move(answer.value().sidecars);
}

/// Moves the task that listens on `socket` to the end of `tasks`. That task relays our commands, so it must be stopped
/// last. Returns false if it is not in `tasks`.
bool put_asked_task_last(const std::string& socket, std::vector<std::string>& tasks) {
  const auto body = ask_for(socket, "/v1/status");
  admin::Status status;
  if (!body.ok() || !admin::from_json(body.value(), status)) return false;
  const auto asked = std::find(tasks.begin(), tasks.end(), status.name);
  if (asked == tasks.end()) return false;
  std::iter_swap(asked, tasks.end() - 1);
  return true;
}

bool is_leaving_or_left(const std::string& socket, const std::string& task) {
  const std::vector<admin::Member> members = members_at(socket);
  return std::any_of(members.begin(), members.end(), [&task](const admin::Member& member) {
    return member.name == task &&
           (member.status == admin::MemberState::kLeaving || member.status == admin::MemberState::kLeft);
  });
}

struct SteerResult {
  std::string error{};  // This is empty on success.
  bool task_is_stopping = false;
};

/// Sends the command to one task. Sets `is_lost` if the shoal at `socket` does not respond, so later calls are skipped.
SteerResult steer_one(const cli::SteerOptions& command, const std::string& socket, const std::string& task,
                      bool& is_lost) {
  if (is_lost) return {"skipped: the running shoal does not answer"};
  const auto reply = ask_control(
      socket, "/v1/steer", admin::to_json(admin::SteerRequest{task, command.wish, command.stop}), 0, kSteerAnswerWait);
  is_lost = !reply.ok();
  if (is_lost) return {reply.error().message};
  const cli::Outcome told = cli::tell_done(reply.value(), {});
  if (told.errors.empty()) return {};
  // Released versions of shoal send no error code when a task is stopping, so match the message text.
  if (told.errors[0] != admin::kTaskIsStopping && !is_leaving_or_left(socket, task)) return {told.errors[0]};
  if (command.wish != "ready") return {};  // A stopping task leaves rotation anyway.
  return {std::string(admin::kTaskIsStopping), true};
}

/// Sends the command to each task, and returns the tasks for which it succeeded.
std::vector<std::string> steer_each(const cli::SteerOptions& command, const std::string& socket,
                                    const std::vector<std::string>& tasks, JsonWriter& json, cli::Outcome& out) {
  json.key("tasks");
  json.begin_array();
  std::vector<std::string> done;
  bool is_lost = false;
  for (const std::string& task : tasks) {
    const auto [error, task_is_stopping] = steer_one(command, socket, task, is_lost);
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
      out.exit_code = cli::kExitFailed;
      out.errors.push_back(plain_text(task) + ": " + error);
    }
  }
  json.end_array();
  if (done.empty()) out.exit_code = cli::kExitFailed;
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

/// Returns a warning if the task is a backend's last server, as far as the shoal at `socket` knows.
std::string last_server_warning(const std::string& socket, std::string_view name, bool stops_task) {
  const auto body = ask_for(socket, "/v1/servers", 0, kWarningWait);
  std::vector<admin::Server> servers;
  if (!body.ok() || !admin::from_json(body.value(), servers)) return {};
  const std::vector<std::string> warnings = cli::last_server_warnings(servers, {std::string(name)}, stops_task);
  return warnings.empty() ? "" : warnings[0];
}

/// Prompts for confirmation, if needed, of a command that names a single task. Returns a failed outcome if the user
/// declines, and nullopt to proceed.
std::optional<cli::Outcome> ask_about_one_task(const cli::SteerOptions& command, const std::string& socket) {
  if (!may_need_consent(command)) return std::nullopt;
  std::vector<admin::Member> members;
  std::vector<admin::Server> servers;
  // Skip the prompt if the query fails, because the command must work even when no sidecar responds.
  if (!look_for_tasks(command, socket, members, servers).ok()) return std::nullopt;
  return ask_for_consent(command, servers, cli::choose_tasks(command, members, servers, {}).tasks);
}

cli::Outcome steer_named_task(const cli::SteerOptions& command, cli::Format format, const std::string& socket) {
  const std::string& task = command.names[0];
  if (auto called_off = ask_about_one_task(command, socket)) return *std::move(called_off);
  const std::string warning = command.wish == "ready" ? "" : last_server_warning(socket, task, command.stop);
  cli::ClusterSnapshot before;
  if (command.wish == "ready") {
    // Ignore a failure here, because the command must work even when no sidecar responds.
    if (auto look = look_at_cluster_afresh(socket, kEjectionLookWait); look.ok()) before = std::move(look.value());
  }
  const ControlQuestion question{"/v1/steer", to_json(admin::SteerRequest{task, command.wish, command.stop})};
  return ask_once(socket, question, format, [&](const cli::ControlReply& reply, cli::Format) {
    cli::Outcome out = cli::tell_done(reply, format);
    if (!warning.empty() && out.exit_code != cli::kExitFailed)
      out.errors.insert(out.errors.begin(), "warning: " + warning);
    if (out.exit_code == 0 && !before.sidecars.empty()) {
      const std::vector<admin::Server> servers = all_servers(before);
      out.errors = report_ejections(socket, cli::choose_tasks(command, before.members, servers, {}).tasks, servers);
    }
    return out;
  });
}

cli::Outcome steer_set(const cli::SteerOptions& command, cli::Format format, const config::Loaded& loaded,
                       const std::string& socket) {
  std::vector<admin::Member> members;
  std::vector<admin::Server> servers;
  const Result<void> looked = look_for_tasks(command, socket, members, servers);
  if (!looked.ok()) return cli::failed(looked.error().code, looked.error().message);
  cli::TaskChoice choice = cli::choose_tasks(command, members, servers, look_for_shares(command, socket));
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
  const auto local = command.stop && command.waits ? local_tasks(loaded, servers) : std::vector<LocalTask>();
  const bool stops_asked_task = command.stop && put_asked_task_last(socket, choice.tasks);
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  cli::WaitGoal goal = goal_of(command, steer_each(command, socket, choice.tasks, json, out));
  goal.ends_with_asked_task = stops_asked_task && goal.names == std::vector{choice.tasks.back()};
  if (command.wish != "ready") {
    for (const std::string& line : cli::last_server_warnings(servers, goal.names, command.stop))
      out.errors.push_back("warning: " + line);
  } else {
    for (std::string& line : report_ejections(socket, goal.names, servers)) out.errors.push_back(std::move(line));
  }
  if (command.waits && !goal.names.empty()) wait_for_goal(command.timeout, loaded, socket, goal, json, out, {local});
  json.end_object();
  if (format.json) out.out = text + "\n";
  return out;
}

}  // namespace

void stop_tasks_through(const std::string& socket, std::vector<std::string> tasks, cli::WaitGoal& goal,
                        cli::Outcome& out) {
  cli::SteerOptions command;
  command.wish = "drain";
  command.stop = true;
  goal.ends_with_asked_task = put_asked_task_last(socket, tasks);
  bool is_lost = false;
  for (const std::string& task : tasks) {
    const std::string error = steer_one(command, socket, task, is_lost).error;
    if (error.empty()) {
      goal.names.insert(std::lower_bound(goal.names.begin(), goal.names.end(), task), task);
    } else {
      out.exit_code = cli::kExitFailed;
      out.errors.push_back(plain_text(task) + ": " + error);
    }
  }
}

cli::Outcome run_steer(const cli::SteerOptions& command, cli::Format format, const config::Loaded& loaded) {
  const ControlChoice choice = choose_control_socket(loaded, true, command.names.empty() ? "" : command.names[0]);
  if (choice.failure) return *choice.failure;
  const bool is_one_request = command.names.size() == 1 && command.backend.empty() && !command.waits;
  return is_one_request ? steer_named_task(command, format, choice.socket)
                        : steer_set(command, format, loaded, choice.socket);
}

}  // namespace shoal::app
