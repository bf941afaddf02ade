#include "cli/explain/explanation.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/json.h"
#include "cli/client/member_views.h"
#include "cli/control_text.h"
#include "cli/show/control_answer.h"
#include "cli/show/services_text.h"
#include "cli/tasks/task_names.h"
#include "cli/tasks/task_table.h"
#include "config/text.h"

namespace shoal::cli {
namespace {

constexpr const char* kRegisteredInEtcd =
    "it is registered in etcd, and without gossip gets no status from sidecars; run this command at a sidecar";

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

std::string explanation_json(const Explanation& found, const admin::RouteList& routes) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.members_of(admin::to_json(found.servers));
  if (!routes.routes.empty()) json.members_of(admin::to_json(routes));
  if (!found.services.services.empty()) json.members_of(admin::to_json(found.services.services));
  if (!found.why.text.empty()) json.text("reason", found.why.text);
  json.key("events");
  json.begin_array();
  for (const ShownEvent& event : found.events) json.raw(event_json(event));
  json.end_array();
  json.end_object();
  return out + "\n";
}

std::string explanation_text(const Explanation& found, const admin::RouteList& routes, bool has_colours) {
  std::string out;
  for (const admin::Server& server : found.servers) {
    out += server_lines(server, has_colours);
    if (const admin::Service* const service = found.services.find(server.pool)) {
      out += "  service  " + verdict_text(*service, has_colours) + "\n";
    }
    for (const admin::RouteRow& row : routes.routes) {
      if (row.backend == server.pool) out += "  route    " + plain_text(row.route) + "\n";
    }
  }
  if (found.servers.empty()) {
    out +=
        plain_text(found.name) + (found.why.may_have_server ? " has no server status here\n" : " has no server now\n");
  }
  if (!found.why.text.empty())
    out += (found.servers.empty() ? "  why      " : "  task     ") + plain_text(found.why.text) + "\n";
  out += "\n";
  for (const ShownEvent& event : found.events) out += event_text(event, has_colours);
  if (found.events.empty()) out += "no recent events\n";
  return out;
}

}  // namespace

Explanation explanation_of(const std::string& name, const std::vector<admin::Server>& all,
                           const std::vector<ShownEvent>& events) {
  std::vector<admin::Server> servers;
  std::vector<std::string> names = {name};
  const TaskTable table(all);
  for (const admin::Server& server : all) {
    if (table.task_of(server) != name && !is_server_named(server, name) && server.key != name && server.address != name)
      continue;
    for (const std::string& other : {server.node, server.server, server.key}) {
      if (!other.empty()) names.push_back(other);
    }
    servers.push_back(server);
  }
  return {name, std::move(servers), events_about(events, names)};
}

TaskReason why_no_server(const std::string& name, const std::vector<admin::Member>& members) {
  const auto member = std::find_if(members.begin(), members.end(), [&](const auto& m) { return m.name == name; });
  if (member == members.end()) return {};
  if (member->status != admin::MemberState::kAlive)
    return {member->status == admin::MemberState::kFailed ? "gossip reports it as failed" : "it has left the cluster"};
  if (member->role() != MemberRole::kTask) return {"it is a member of the cluster, but not a task"};
  if (member->task_state() == admin::TaskState::kStarting)
    return {"its worker is not ready yet; run `shoal doctor` on the task's host"};
  if (member->task_state() == admin::TaskState::kUnhealthy) return {"its worker is unhealthy; the task's log says why"};
  if (has_no_port(*member)) return {"its worker runs, and has no port (task.listen is off)"};
  if (is_without_gossip(members)) return {kRegisteredInEtcd, true};
  return {"it is stopping, or its announcement has not been confirmed; run `shoal status` on the task's host"};
}

Outcome nothing_to_explain(const std::string& name, const std::vector<admin::Server>& all) {
  std::vector<std::string_view> known;
  for (const admin::Server& server : all) known.insert(known.end(), {server.node, server.server, server.key});
  return failed(1, "no task or server named " + config::in_quotes(name) +
                       " (`shoal servers` at a sidecar lists all of them)" + plain_text(suggest_name(name, known)));
}

Outcome tell_explanation(Explanation found, admin::RouteList routes, Format format) {
  if (found.servers.empty() && found.why.text.empty()) found.why.text = "no member or key has this name any more";
  const auto is_of_other_backend = [&found](const auto& row) {
    return std::none_of(found.servers.begin(), found.servers.end(),
                        [&row](const auto& server) { return server.pool == row.backend; });
  };
  std::erase_if(routes.routes, is_of_other_backend);
  std::erase_if(found.services.services, is_of_other_backend);
  return {0, format.json ? explanation_json(found, routes) : explanation_text(found, routes, format.has_colours), {}};
}

Outcome tell_service(const admin::Service& service, std::vector<admin::Server> all, Format format) {
  std::erase_if(all, [&service](const admin::Server& server) { return server.pool != service.backend; });
  if (format.json) return tell_servers(std::move(all), {service}, format, {}, {});
  std::string out = "the service " + verdict_text(service, format.has_colours) + "\n";
  if (!service.fix.empty()) out += "  fix      " + plain_text(service.fix) + "\n";
  return {0, all.empty() ? out : out + "\n" + servers_text(all, format.has_colours), {}};
}

}  // namespace shoal::cli
