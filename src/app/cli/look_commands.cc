#include "app/cli/look_commands.h"

#include <algorithm>
#include <utility>

#include "admin/servers.h"
#include "admin/status.h"
#include "app/cli/control_client.h"
#include "app/cli/control_text.h"
#include "app/cli/event_text.h"
#include "app/cli/routes_command.h"
#include "app/cli/task_choice.h"
#include "app/control/task_names.h"
#include "config/text.h"

namespace shoal::app {
namespace {

using config::Command;

constexpr Duration kWarningWait = 1s;  // What is asked for waits no longer for that.
constexpr Duration kWatchEvery = 2s;
constexpr Duration kFollowEvery = 500ms;
constexpr std::size_t kEventsBefore = 10;  // That --follow begins with.
constexpr const char* kRegisteredInEtcd =
    "it is registered in etcd, and without gossip gets no status from sidecars; run this command at a sidecar";
constexpr const char* kClearScreen = "\x1b[H\x1b[2J";

std::string server_lines(const admin::Server& server, bool has_colours) {
  std::string out = plain_text(server.node.empty() ? server.server : server.node) + " in backend " +
                    (server.pool.empty() ? "(default)" : plain_text(server.pool)) + ": " +
                    toned(plain_text(server.state.text()), tone_of_state(server.state.value()), has_colours) +
                    ", in rotation in " + std::to_string(server.proxies_in_rotation) + " of " +
                    std::to_string(server.proxies) + " connected HAProxies\n";
  if (!server.reason.empty()) out += "  why      " + plain_text(server.reason) + "\n";
  out += "  address  " + plain_text(server.address) + ", weight " + std::to_string(server.weight) + "\n";
  if (!server.server.empty()) out += "  server   " + plain_text(server.server) + "\n";
  if (server.requests) {
    out += "  requests " + std::to_string(server.requests_now.value_or(0)) + " in flight, " +
           std::to_string(*server.requests) + " total\n";
  }
  if (server.traffic && server.traffic->requests > 0) {
    const TrafficText traffic = traffic_text(server.traffic);
    out += "  traffic  " + traffic.rate + " requests a second, errors " + traffic.errors + ", retries " +
           traffic.retries + ", response time " + traffic.response + "\n";
  }
  out += "  source   " + plain_text(server.told_by.text()) + "\n";
  return out;
}

/// What a task says against being ready, if it is the shoal that is asked: it knows more than any sidecar.
std::string own_trouble(const std::string& socket, const std::string& name) {
  const auto body = ask_for(socket, admin::Operation::kStatus);
  admin::Status status;
  if (!body.ok() || !admin::from_json(body.value(), status)) return {};
  return status.task && status.name == name && !status.ready.healthy ? status.ready.reason : "";
}

/// A task announces itself only once its worker is ready. Until then gossip alone knows it.
std::string why_no_server(const std::string& socket, const std::string& name) {
  const auto body = ask_for(socket, admin::Operation::kMembers);
  std::vector<admin::Member> members;
  if (!body.ok() || !admin::from_json(body.value(), members)) return {};
  const auto member = std::find_if(members.begin(), members.end(), [&](const auto& m) { return m.name == name; });
  if (member == members.end()) return {};
  if (member->status != admin::MemberState::kAlive)
    return member->status == admin::MemberState::kFailed ? "gossip reports it as failed" : "it has left the cluster";
  if (member->role() != MemberRole::kTask) return "it is a member of the cluster, but not a task";
  if (member->task_state() == admin::TaskState::kStarting)
    return "its worker is not ready yet; run `shoal doctor` on the task's host";
  if (member->task_state() == admin::TaskState::kUnhealthy) return "its worker is unhealthy; the task's log says why";
  if (is_without_gossip(members)) return kRegisteredInEtcd;
  return "it is stopping, or its announcement has not been confirmed; run `shoal status` on the task's host";
}

ControlOutcome explain(const Command& command, const std::string& socket, const std::vector<admin::Server>& all,
                       const std::vector<ShownEvent>& events) {
  const std::string& name = command.subject;
  std::vector<admin::Server> servers;
  std::vector<std::string> names = {name};
  for (const admin::Server& server : all) {
    if (server.node != name && !is_server_named(server, name) && server.key != name && server.address != name) continue;
    for (const std::string& other : {server.node, server.server, server.key}) {
      if (!other.empty()) names.push_back(other);
    }
    servers.push_back(server);
  }
  const std::vector<ShownEvent> about = events_about(events, names);
  std::string why = own_trouble(socket, name);
  if (servers.empty() && why.empty()) why = why_no_server(socket, name);
  if (servers.empty() && about.empty() && why.empty()) {
    std::vector<std::string_view> known;
    for (const admin::Server& server : all) known.insert(known.end(), {server.node, server.server, server.key});
    return failed(1, "no task or server named " + config::in_quotes(name) +
                         " (`shoal servers` at a sidecar lists all of them)" + plain_text(suggest_name(name, known)));
  }
  if (servers.empty() && why.empty()) why = "no member or key has this name any more";
  admin::RouteList routes{routes_at(socket)};
  std::erase_if(routes.routes, [&servers](const admin::RouteRow& row) {
    return std::none_of(servers.begin(), servers.end(),
                        [&row](const auto& server) { return server.pool == row.backend; });
  });
  ControlOutcome out;
  if (command.json) {
    std::string list;
    for (const ShownEvent& event : about) list += (list.empty() ? "" : ",") + event_json(event);
    std::string json = admin::to_json(servers);
    json.pop_back();
    if (const std::string more = admin::to_json(routes); !routes.routes.empty()) {
      json.append(",").append(more, 1, more.size() - 2);
    }
    if (!why.empty()) json += ",\"reason\":" + config::in_quotes(why);
    out.out = json + ",\"events\":[" + list + "]}\n";
    return out;
  }
  for (const admin::Server& server : servers) {
    out.out += server_lines(server, command.has_colours);
    for (const admin::RouteRow& row : routes.routes) {
      if (row.backend == server.pool) out.out += "  route    " + plain_text(row.route) + "\n";
    }
  }
  if (servers.empty()) {
    out.out += plain_text(name) + (why == kRegisteredInEtcd ? " has no server status here\n" : " has no server now\n");
  }
  if (!why.empty()) out.out += (servers.empty() ? "  why      " : "  task     ") + plain_text(why) + "\n";
  out.out += "\n";
  for (const ShownEvent& event : about) out.out += event_text(event, command.has_colours);
  if (about.empty()) out.out += "no recent events\n";
  return out;
}

ControlOutcome follow_events(const Command& command, const std::string& socket,
                             const std::function<int(const std::string&)>& print) {
  for (std::uint64_t from = 0;; pause_command(kFollowEvery)) {
    const auto body = ask_for(socket, admin::Operation::kEvents, from);
    if (!body.ok()) return no_answer(body.error());
    ShownEvents told;
    if (!from_json(body.value(), told)) return no_answer({0, kNoShoalAnswers});
    const std::size_t skipped =
        from == 0 && told.events.size() > kEventsBefore ? told.events.size() - kEventsBefore : 0;
    std::string text;
    if (told.missed > 0 && !command.json) text = "(" + std::to_string(told.missed) + " events were dropped)\n";
    for (std::size_t i = skipped; i < told.events.size(); ++i) {
      text += command.json ? event_json(told.events[i]) + "\n" : event_text(told.events[i], command.has_colours);
    }
    if (const int code = text.empty() ? 0 : print(text); code != 0) return {code, {}, {}};
    from = told.next;
  }
}

}  // namespace

ControlOutcome run_explain(const Command& command, const config::Loaded& loaded) {
  const ControlChoice choice = choose_control_socket(loaded, true);
  if (choice.failure) return *choice.failure;
  const auto servers = ask_for(choice.socket, admin::Operation::kServers);
  if (!servers.ok()) return no_answer(servers.error());
  const auto events = ask_for(choice.socket, admin::Operation::kEvents);
  if (!events.ok()) return no_answer(events.error());
  std::vector<admin::Server> all;
  ShownEvents told;
  if (!admin::from_json(servers.value(), all) || !from_json(events.value(), told))
    return no_answer({0, kNoShoalAnswers});
  return explain(command, choice.socket, all, told.events);
}

ControlOutcome go_on(const Command& command, const config::Loaded& loaded,
                     const std::function<int(const std::string&)>& print, void (*warn)(const std::string&)) {
  if (command.kind == Command::Kind::kEvents) {
    const ControlChoice choice = choose_control_socket(loaded, true);
    return choice.failure ? *choice.failure : follow_events(command, choice.socket, print);
  }
  for (bool is_first = true;; is_first = false, pause_command(kWatchEvery)) {
    ControlOutcome shown = run_control_command(command, loaded, -1);
    if (shown.exit_code != 0 && shown.out.empty()) return shown;
    const std::string before = command.has_colours ? kClearScreen : is_first || command.json ? "" : "\n";
    if (const int code = print(before + shown.out); code != 0) return {code, {}, {}};
    // One of several shoals has failed: keep watching the others.
    if (shown.exit_code != 0) std::for_each(shown.errors.begin(), shown.errors.end(), warn);
  }
}

std::string last_server_warning(const std::string& socket, std::string_view name) {
  const auto body = ask_for(socket, admin::Operation::kServers, 0, kWarningWait);
  std::vector<admin::Server> servers;
  if (!body.ok() || !admin::from_json(body.value(), servers)) return {};
  const std::vector<std::string> warnings = last_server_warnings(servers, {std::string(name)});
  return warnings.empty() ? "" : warnings[0];
}

}  // namespace shoal::app
