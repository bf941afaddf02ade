#include "app/cli/steer_command.h"

#include <algorithm>
#include <cerrno>

#include "admin/status.h"
#include "app/cli/cluster_look.h"
#include "app/cli/confirmation.h"
#include "app/cli/control_answer.h"
#include "app/cli/control_text.h"
#include "app/cli/share_client.h"
#include "app/cli/task_choice.h"
#include "app/cli/wait_command.h"

namespace shoal::app {
namespace {

constexpr Duration kSteerAnswerWait = 7s;  // The shoal that is asked gives up after 5 s.

/// The members, and the servers of all sidecars in one list. An error's code is the exit code.
Result<void> look_for_tasks(const config::Command& command, const std::string& socket,
                            std::vector<admin::Member>& members, std::vector<admin::Server>& servers) {
  Result<ClusterLook> look = look_at_cluster_afresh(socket, kSteerAnswerWait);
  if (look.ok()) {
    members = std::move(look.value().members);
    servers = all_servers(look.value());
    return {};
  }
  if (command.waits || look.error().code != kExitFailed) return look.error();
  // An older shoal has the list of one sidecar.
  const auto of_members = ask_for(socket, admin::Operation::kMembers);
  const auto of_servers = ask_for(socket, admin::Operation::kServers);
  if (!of_members.ok()) return Error{exit_code_without_reply(of_members.error()), of_members.error().message};
  if (!admin::from_json(of_members.value(), members)) return Error{kExitFailed, kNoShoalAnswers};
  if (!of_servers.ok() || !admin::from_json(of_servers.value(), servers)) servers.clear();
  return {};
}

/// Empty where it does not matter to the choice, or if the running shoal cannot tell.
std::vector<admin::SidecarShares> look_for_shares(const config::Command& command, const std::string& socket) {
  if (command.backend.empty() && (command.tags.empty() || command.wish == "ready")) return {};
  Result<admin::ShareAnswer> answer = ShareClient(socket, {}).look();
  if (!answer.ok()) return {};
  return std::move(answer.value().sidecars);
}

/// If it stopped first, nobody would pass the command on to the others. False if it is not among them.
bool put_asked_task_last(const std::string& socket, std::vector<std::string>& tasks) {
  const auto body = ask_for(socket, admin::Operation::kStatus);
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

/// What went wrong; empty: it is done. Sets `is_lost` when the shoal at `socket` no longer answers.
std::string steer_one(const config::Command& command, const std::string& socket, const std::string& task,
                      bool& is_lost) {
  if (is_lost) return "skipped: the running shoal does not answer";
  const auto reply =
      ask_control(socket, admin::route_of(admin::Operation::kSteer),
                  admin::to_json(admin::SteerRequest{task, command.wish, command.stop}), 0, kSteerAnswerWait);
  is_lost = !reply.ok();
  if (is_lost) return reply.error().message;
  const ControlOutcome told = tell_answer(command, reply.value().status, reply.value().body);
  if (told.errors.empty()) return {};
  if (told.errors[0] != admin::kTaskIsStopping && !is_leaving_or_left(socket, task)) return told.errors[0];
  return std::string(command.wish == "ready" ? admin::kTaskIsStopping : "");
}

/// Returns the tasks for which it is done.
std::vector<std::string> steer_each(const config::Command& command, const std::string& socket,
                                    const std::vector<std::string>& tasks, JsonWriter& json, ControlOutcome& out) {
  json.key("tasks");
  json.begin_array();
  std::vector<std::string> done;
  bool is_lost = false;
  for (const std::string& task : tasks) {
    const std::string error = steer_one(command, socket, task, is_lost);
    if (error == admin::kTaskIsStopping && command.names.empty()) {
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
      out.exit_code = kExitFailed;
      out.errors.push_back(plain_text(task) + ": " + error);
    }
  }
  json.end_array();
  if (done.empty()) out.exit_code = kExitFailed;
  return done;
}

WaitGoal goal_of(const config::Command& command, std::vector<std::string> tasks) {
  WaitGoal goal;
  if (command.wish != "ready") goal.kind = command.stop ? WaitGoal::Kind::kEnded : WaitGoal::Kind::kGone;
  goal.count = static_cast<std::uint32_t>(tasks.size());
  std::sort(tasks.begin(), tasks.end());
  goal.names = std::move(tasks);
  return goal;
}

}  // namespace

bool steers_a_set(const config::Command& command) {
  return command.kind == config::Command::Kind::kSteer &&
         (command.names.size() > 1 || !command.tags.empty() || !command.backend.empty() || command.waits);
}

std::optional<ControlOutcome> ask_about_one_task(const config::Command& command, const std::string& socket) {
  if (!may_need_consent(command)) return std::nullopt;
  std::vector<admin::Member> members;
  std::vector<admin::Server> servers;
  // A task has to stay within reach while no sidecar answers.
  if (!look_for_tasks(command, socket, members, servers).ok()) return std::nullopt;
  return ask_for_consent(command, servers, choose_tasks(command, members, servers, {}).tasks);
}

ControlOutcome run_steer_set(const config::Command& command, const config::Loaded& loaded) {
  const ControlChoice asked = choose_control_socket(loaded, true, command.subject);
  if (asked.failure) return *asked.failure;
  std::vector<admin::Member> members;
  std::vector<admin::Server> servers;
  const Result<void> looked = look_for_tasks(command, asked.socket, members, servers);
  if (!looked.ok()) return failed(looked.error().code, looked.error().message);
  TaskChoice choice = choose_tasks(command, members, servers, look_for_shares(command, asked.socket));
  ControlOutcome out{0, {}, choice.errors};
  for (const std::string& line : choice.warnings) out.errors.push_back("warning: " + line);
  if (!choice.errors.empty()) {
    out.exit_code = kExitFailed;
    out.errors.emplace_back("nothing was changed");
    return out;
  }
  if (auto called_off = ask_for_consent(command, servers, choice.tasks)) return *std::move(called_off);
  if (const std::string line = several_backends_warning(command, servers, choice.tasks);
      !line.empty() && !may_need_consent(command)) {
    out.errors.push_back("warning: " + line);
  }
  const bool stops_asked_task = command.stop && put_asked_task_last(asked.socket, choice.tasks);
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  WaitGoal goal = goal_of(command, steer_each(command, asked.socket, choice.tasks, json, out));
  goal.ends_with_asked_task = stops_asked_task && goal.names == std::vector{choice.tasks.back()};
  if (command.wish != "ready") {
    for (const std::string& line : last_server_warnings(servers, goal.names)) out.errors.push_back("warning: " + line);
  }
  if (command.waits && !goal.names.empty()) wait_for_goal(command, loaded, asked.socket, goal, json, out);
  json.end_object();
  if (command.json) out.out = text + "\n";
  return out;
}

}  // namespace shoal::app
