#include "config/attach.h"

#include <algorithm>

#include "config/values.h"

namespace shoal::config {
namespace {

void attach_services(Task& task, const Endpoint& attach, std::vector<CheckProblem>& out) {
  Service& first = task.services.front();
  const bool is_named = std::any_of(task.services.begin(), task.services.end(),
                                    [&](const Service& service) { return service.listen.port == attach.port; });
  if (first.name.empty()) {
    if (first.listen.port != 0 || !first.listen.addr.is_unspecified()) {
      out.push_back({"task.listen", "conflicts with task.attach, which says where the server listens; remove it"});
    }
    first.listen = attach;
  } else if (!is_named && first.listen.port == 0) {
    first.listen = attach;
  } else if (!is_named) {
    out.push_back({"task.attach", "matches no service in task.service; use the port of the first one"});
  }
  for (Service& service : task.services) {
    if (service.listen.port == attach.port && service.listen.addr.is_unspecified()) service.listen = attach;
    if (service.listen.port != 0) continue;
    out.push_back({"task.service", "has no port for the service " + service.name +
                                       "; with task.attach write where the server listens, as in listen=0.0.0.0:9001"});
  }
  task.listen = first.listen;
}

/// Makes gossip advertise the attached server's address, because HAProxy connects to the announced port at the task's
/// gossip address. Does nothing if the user has chosen a gossip address, or if `address` is a wildcard, is loopback, or
/// differs from gossip.bind in its IP version.
void advertise_servers_address(Gossip& gossip, const IpAddress& address) {
  const bool is_chosen = gossip.advertise.kind != Advertise::Kind::kAuto || !gossip.bind.addr.is_unspecified();
  const bool is_bound_there = gossip.bind.addr.is_v4() == address.is_v4();
  if (is_chosen || !is_bound_there || address.is_unspecified() || address.is_loopback()) return;
  gossip.advertise.kind = Advertise::Kind::kAddress;
  gossip.advertise.addr = address;
}

}  // namespace

std::string read_attach(std::string_view text, std::optional<Endpoint>& out) {
  const std::size_t colon = text.rfind(':');
  const bool has_address = colon != std::string_view::npos && colon > 0;
  // Without a colon, npos + 1 is 0, which selects the whole text.
  const std::string_view port_text = text.substr(colon + 1);
  std::int64_t port = 0;
  if (text.find('/') != std::string_view::npos || !read_integer(port_text, 1, 65535, port).empty()) {
    return "is not a port from 1 to 65535, with or without an address; write 9000, 10.0.0.5:9000 or [::1]:9000";
  }
  Endpoint& endpoint = out.emplace(Endpoint{IpAddress::v4(0, 0, 0, 0), static_cast<std::uint16_t>(port)});
  if (!has_address || text.substr(0, colon) == "localhost") return {};
  if (Endpoint::parse(text)) return read_listen(text, endpoint);
  return "has no literal address; the server has to share this network (one pod or task; in compose network_mode: "
         "service:NAME), so the port alone will do";
}

std::vector<CheckProblem> settle_attach(Config& config) {
  std::vector<CheckProblem> out;
  const Endpoint attach = config.task.attach.value_or(Endpoint{});
  Worker& worker = config.worker;
  attach_services(config.task, attach, out);
  advertise_servers_address(config.gossip, attach.addr);
  if (!worker.command.empty()) {
    out.push_back({"task.attach",
                   "conflicts with a command (worker.command, or after --): shoal either starts a worker, or attaches "
                   "to a server that something else starts; remove one of the two"});
  }
  if (!worker.before.empty()) {
    out.push_back({"worker.before",
                   "needs a worker that shoal starts; with task.attach, run the command where the server is started"});
  }
  if (worker.ready == Ready::kNotify) {
    out.push_back({"worker.ready", "needs a worker that shoal starts; with task.attach use auto or http:/path"});
  }
  if (worker.health_action == HealthAction::kRestart) {
    out.push_back({"worker.health_action", "needs a worker that shoal starts; with task.attach use withdraw"});
  }
  for (const char* key : {"worker.socket", "worker.ready_timeout", "worker.stop_signal", "worker.signal_scope",
                          "worker.restart", "worker.backlog_wait", "worker.on_hup", "worker.renewal",
                          "worker.probation", "worker.log", "worker.terminal", "worker.before_timeout"}) {
    out.push_back({key, "has no effect with task.attach: shoal neither starts nor signals that server", false});
  }
  worker.ready_timeout = config.task.attach_timeout;
  worker.restart = Restart::kNever;
  worker.socket = WorkerSocket::kAttached;
  worker.on_hup = OnHup::kForward;
  return out;
}

}  // namespace shoal::config
