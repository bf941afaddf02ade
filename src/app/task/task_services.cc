#include "app/task/task_services.h"

#include <algorithm>

#include "reactor/net/listener.h"

namespace shoal::app {

etcd::Binding binding_of(const config::Config& config, std::size_t service) {
  using Kind = config::Advertise::Kind;
  using Access = etcd::Binding::Access;
  const config::Service& its = config.task.services[service];
  const Kind advertise = config.gossip.advertise.kind;
  // An explicitly advertised address may belong to a NAT gateway, which forwards connections to the listen address.
  if (advertise == Kind::kAddress) return {its.listen.addr, Access::kForwarded};
  // With task.attach, shoal does not start the server. A loopback address then only tells shoal where to reach the
  // server, which may listen on other addresses too.
  if (config.task.attach && its.listen.addr.is_loopback()) return {its.listen.addr, Access::kForwarded};
  if (config.worker.gets_socket() && !its.advertise_port) return {its.listen.addr, Access::kDirect};
  return {its.listen.addr, advertise == Kind::kAuto ? Access::kUnknown : Access::kForwarded};
}

void warn_of_other_addresses(const config::Config& config, const IpAddress& advertised, Log& log) {
  for (std::size_t i = 0; config.gossip.enabled && i < config.task.services.size(); ++i) {
    const etcd::Binding binding = binding_of(config, i);
    if (binding.access != etcd::Binding::Access::kDirect || same_host(binding.address(advertised), advertised))
      continue;
    log.warn("the service does not listen on the advertised address",
             {{"listen", to_text(config.task.services[i].listen)},
              {"addr", to_text(advertised)},
              {"fix", config.task.services[i].listen.addr.is_loopback()
                          ? "listen on that address or on all, or start the proxy and the task with --local"
                          : "listen on that address or on all, or set gossip.advertise"}});
  }
}

TaskServices::TaskServices(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, CheckContext& checks,
                           WorkerWatchHandler& handler)
    : config_(config), sockets_(config) {
  for (std::size_t i = 0; i < config.task.services.size(); ++i) {
    watches_.push_back(std::make_unique<WorkerWatch>(loop, config, log, rng.fork(), i, checks, handler));
  }
}

Result<void> TaskServices::open() {
  if (auto opened = sockets_.open(); !opened.ok()) return opened;
  for (std::size_t i = 0; i < sockets_.size(); ++i) watches_[i]->open(sockets_[i]);
  return {};
}

void TaskServices::stop_serving() {
  for (const auto& watch : watches_) watch->close();
  sockets_.stop_serving();
}

std::uint16_t TaskServices::port(std::size_t service) const {
  return config_.task.services[service].advertise_port.value_or(sockets_[service].bound().port);
}

std::uint16_t TaskServices::port_of(std::uint32_t generation, std::size_t service) const {
  return config_.task.services[service].advertise_port.value_or(sockets_of(generation)[service].bound().port);
}

std::vector<IpAddress> TaskServices::announced_addresses(std::size_t service) const {
  std::vector<IpAddress> addresses;
  if (port(service) != sockets_[service].bound().port) return addresses;
  if (config_.gossip.enabled) addresses.push_back(advertised_);
  if (!config_.etcd.endpoints.empty()) addresses.push_back(binding_of(config_, service).address(advertised_));
  return addresses;
}

void TaskServices::advertised_at(const IpAddress& address) {
  advertised_ = address;
  for (const auto& watch : watches_) watch->advertised_at(address);
}

void TaskServices::follow(std::uint32_t ready_generation, std::uint32_t accepts) {
  if (ready_generation != 0) sockets_.serve(ready_generation);
  for (std::size_t i = 0; i < watches_.size(); ++i) {
    const bool is_ready = ready_generation != 0 && (accepts >> i & 1U) != 0;
    if (is_ready) sockets_[i].open_gate();
    watches_[i]->follow(is_ready ? ready_generation : 0);
  }
}

bool TaskServices::is_healthy(std::size_t service) const {
  return watches_[service]->is_of_worker() || watches_[service]->health().is_healthy();
}

std::string TaskServices::tag() const {
  std::string out;
  for (std::size_t i = 0; i < sockets_.size(); ++i) {
    const std::string& name = config_.task.services[i].name;
    if (!name.empty()) out += (out.empty() ? "" : " ") + name + ":" + std::to_string(port(i));
  }
  return out;
}

std::optional<admin::AcceptQueue> TaskServices::accept_queue(std::size_t service) const {
  const auto queue = reactor::accept_queue(sockets_[service].listener());
  if (!queue) return std::nullopt;
  return admin::AcceptQueue{queue->depth, queue->limit, std::max(queue->depth, watches_[service]->queue().depth_max)};
}

}  // namespace shoal::app
