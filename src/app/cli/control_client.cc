#include "app/cli/control_client.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "admin/api.h"
#include "app/cli/control_answer.h"
#include "app/cli/control_text.h"
#include "app/cli/host_status.h"
#include "app/cli/look_commands.h"
#include "app/cli/routes_command.h"
#include "app/cli/share_command.h"
#include "app/cli/steer_command.h"
#include "app/cli/task_choice.h"
#include "app/cli/wait_command.h"
#include "app/common/process.h"
#include "app/control/control_server.h"
#include "config/text.h"
#include "config/values.h"

namespace shoal::app {
namespace {

using config::Command;

constexpr Duration kWaitMost = ControlServer::kAnswerMost + 3s;
constexpr Duration kHealthWait = 1s;
constexpr Duration kStatusWait = 5s;

admin::Operation operation_of(Command::Kind kind, bool ready) {
  switch (kind) {
    case Command::Kind::kHealth: return ready ? admin::Operation::kReady : admin::Operation::kHealth;
    case Command::Kind::kStatus: return admin::Operation::kStatus;
    case Command::Kind::kMembers: return admin::Operation::kMembers;
    case Command::Kind::kServers: return admin::Operation::kServers;
    case Command::Kind::kEvents: return admin::Operation::kEvents;
    case Command::Kind::kKeysList: return admin::Operation::kKeysList;
    case Command::Kind::kKeysInstall: return admin::Operation::kKeysInstall;
    case Command::Kind::kKeysUse: return admin::Operation::kKeysUse;
    case Command::Kind::kKeysRemove: return admin::Operation::kKeysRemove;
    case Command::Kind::kForceLeave: return admin::Operation::kForceLeave;
    case Command::Kind::kWeight:
    case Command::Kind::kSteer: return admin::Operation::kSteer;
    case Command::Kind::kEvent: return admin::Operation::kEvent;
    case Command::Kind::kRun:
    case Command::Kind::kConfigCheck:
    case Command::Kind::kConfigPrint:
    case Command::Kind::kConfigReference:
    case Command::Kind::kVersion:
    case Command::Kind::kHelp:
    case Command::Kind::kExplain:
    case Command::Kind::kDoctor:
    case Command::Kind::kWait:
    case Command::Kind::kShare:
    case Command::Kind::kRollout:
    case Command::Kind::kRoutes:
    case Command::Kind::kInstall:
    case Command::Kind::kKeygen: break;
  }
  SHOAL_UNREACHABLE();
}

/// One line from a descriptor, without its end. Empty when there is none.
std::string read_line(int fd) {
  constexpr std::size_t kLineMax = 1024;
  std::string out;
  while (out.size() < kLineMax) {
    char c = 0;
    const ssize_t size = ::read(fd, &c, 1);
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0 || c == '\n') break;
    out += c;
  }
  return std::string(config::trimmed(out));
}

Duration wait_of(const Command& command) {
  if (command.timeout > Duration{}) return command.timeout;
  if (command.kind == Command::Kind::kHealth) return kHealthWait;
  return command.kind == Command::Kind::kStatus ? kStatusWait : kWaitMost;
}

bool is_task_without_gossip(const std::string& socket) {
  const std::vector<admin::Member> members = members_at(socket);
  return is_without_gossip(members) && members[0].role() == MemberRole::kTask;
}

/// An older shoal lists servers without tags, but has those of the members.
std::string with_tags(const std::string& socket, const std::string& body) {
  std::vector<admin::Server> servers;
  const auto lacks_tags = [](const admin::Server& server) { return !server.tags && !server.node.empty(); };
  if (!admin::from_json(body, servers) || std::none_of(servers.begin(), servers.end(), lacks_tags)) return body;
  add_tags_of_members(servers, members_at(socket));
  return admin::to_json(servers);
}

ControlOutcome ask(const Command& command, const config::Loaded& loaded, int key_input) {
  const admin::Route& route = admin::route_of(operation_of(command.kind, command.ready));
  std::string body;
  switch (route.operation) {
    case admin::Operation::kHealth:
    case admin::Operation::kReady:
    case admin::Operation::kJoined:
    case admin::Operation::kStatus:
    case admin::Operation::kMembers:
    case admin::Operation::kServers:
    case admin::Operation::kEvents:
    case admin::Operation::kMetrics:
    case admin::Operation::kPage:
    case admin::Operation::kFindings:
    case admin::Operation::kSurvey:
    case admin::Operation::kShares:
    case admin::Operation::kShare:
    case admin::Operation::kRoutes:
    case admin::Operation::kRouteRemove:
    case admin::Operation::kReports:
    case admin::Operation::kKeysList: break;
    case admin::Operation::kKeysInstall:
    case admin::Operation::kKeysUse:
    case admin::Operation::kKeysRemove: {
      const std::string key = command.subject == "-" ? read_line(key_input) : command.subject;
      std::vector<std::uint8_t> bytes;
      if (const std::string wrong = config::read_key(key, bytes); key.empty() || !wrong.empty())
        return failed(config::kExitUsage, key.empty() ? "there is no key on stdin" : "the key " + wrong);
      body = admin::to_json(admin::KeyRequest{key});
      break;
    }
    case admin::Operation::kForceLeave:
      body = admin::to_json(admin::ForceLeaveRequest{command.subject, command.prune});
      break;
    case admin::Operation::kEvent:
      body = admin::to_json(admin::EventRequest{command.subject, command.payload, command.coalesce});
      break;
    case admin::Operation::kSteer:
      body = admin::to_json(
          admin::SteerRequest{command.subject, command.wish, command.stop, static_cast<std::uint16_t>(command.weight)});
      break;
  }
  // Health and status are a shoal's own; all else is the cluster's.
  const bool is_its_own = command.kind == Command::Kind::kHealth || command.kind == Command::Kind::kStatus;
  const std::string_view task = route.operation == admin::Operation::kSteer ? std::string_view(command.subject) : "";
  const ControlChoice choice = choose_control_socket(loaded, !is_its_own, task);
  if (command.kind == Command::Kind::kStatus && !choice.candidates.empty()) {
    return host_status(command, choice.candidates, wait_of(command));
  }
  if (choice.failure) return *choice.failure;
  if (auto called_off = ask_about_one_task(command, choice.socket)) return *std::move(called_off);
  std::string warning;
  if (command.kind == Command::Kind::kSteer && command.wish != "ready") {
    warning = last_server_warning(choice.socket, command.subject);
  }
  const auto answer = ask_control(choice.socket, route, body, 0, wait_of(command));
  if (!answer.ok()) return no_answer(answer.error());
  if (command.kind == Command::Kind::kWeight && answer.value().status == 400) {
    return failed(kExitFailed, "the running shoal is too old to change a weight; ask a newer one, or use --join");
  }
  const bool lists_servers = command.kind == Command::Kind::kServers && answer.value().status == 200;
  ControlOutcome out = tell_answer(command, answer.value().status,
                                   lists_servers ? with_tags(choice.socket, answer.value().body) : answer.value().body);
  if (!warning.empty() && out.exit_code != kExitFailed) out.errors.insert(out.errors.begin(), "warning: " + warning);
  const bool has_no_rows = !command.json && std::count(out.out.begin(), out.out.end(), '\n') == 1;
  if (command.kind == Command::Kind::kServers && has_no_rows && is_task_without_gossip(choice.socket)) {
    out.errors.emplace_back(kServersAreElsewhere);
  }
  return out;
}

}  // namespace

ControlOutcome run_control_command(const Command& command, const config::Loaded& loaded, int key_input) {
  if (command.kind == Command::Kind::kExplain) return run_explain(command, loaded);
  if (command.kind == Command::Kind::kShare) return run_share(command, loaded);
  if (command.kind == Command::Kind::kRoutes) return run_routes(command, loaded);
  if (command.kind == Command::Kind::kWait) return run_wait(command, loaded);
  if (steers_a_set(command)) return run_steer_set(command, loaded);
  ControlOutcome out = ask(command, loaded, key_input);
  // Container platforms know 0 and 1 alone.
  if (command.kind == Command::Kind::kHealth && out.exit_code != 0) out.exit_code = kExitFailed;
  return out;
}

}  // namespace shoal::app
