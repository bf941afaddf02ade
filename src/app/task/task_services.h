// The services of a task: the socket of each, and what is looked at there while a worker accepts.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "admin/status.h"
#include "app/worker/service_ports.h"
#include "app/worker/worker_watch.h"
#include "base/result.h"
#include "config/config.h"
#include "etcd/service_key.h"

namespace shoal::app {

/// Gossip announces only a port, so HAProxy sends the requests to whatever has that port at the advertised address.
void warn_of_other_addresses(const config::Config& config, const IpAddress& advertised, Log& log);

/// For the address of that service in etcd.
[[nodiscard]] etcd::Binding binding_of(const config::Config& config, std::size_t service);

class TaskServices {
 public:
  TaskServices(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, CheckContext& checks,
               WorkerWatchHandler& handler);

  /// Binds all of them. The error names the setting, the address and the likely fix.
  [[nodiscard]] Result<void> open();
  /// Nothing more is looked at, and our copies of the listeners are closed.
  void stop_serving();

  [[nodiscard]] std::size_t size() const { return sockets_.size(); }
  /// Whatever takes no generation concerns the serving one: the last that `follow` was told is ready.
  [[nodiscard]] ServicePorts& sockets() { return sockets_; }
  /// The result is valid until a generation starts, ends or is released.
  [[nodiscard]] std::span<const ServiceSocket> sockets_of(std::uint32_t generation) const {
    return sockets_.of(generation).used;
  }
  [[nodiscard]] const ServiceSocket& first() const { return sockets_[0]; }
  /// That HAProxy is to use.
  [[nodiscard]] std::uint16_t port(std::size_t service) const;
  [[nodiscard]] std::uint16_t port_of(std::uint32_t generation, std::size_t service) const;
  /// Returns how the serving worker is renewed, according to its ports and worker.renewal.
  [[nodiscard]] task::RenewalWay renewal_way() const { return sockets_.renewal_way(); }
  /// See ServicePorts::release.
  void release(std::uint32_t generation) { sockets_.release(generation); }

  /// Returns the addresses that gossip and etcd give to HAProxy for this service. With a port mapping there are none.
  [[nodiscard]] std::vector<IpAddress> announced_addresses(std::size_t service) const;

  void advertised_at(const IpAddress& address);
  /// See WorkerWatch::follow. `accepts`: a bit for each service at which this generation was seen to accept.
  void follow(std::uint32_t ready_generation, std::uint32_t accepts);
  /// The service's own health, where it has one.
  [[nodiscard]] bool is_healthy(std::size_t service) const;
  /// By worker.health.
  [[nodiscard]] bool is_worker_healthy() const { return !is_of_worker(0) || watches_[0]->health().is_healthy(); }
  /// Why not; else empty.
  [[nodiscard]] std::string_view worker_fault() const {
    return is_of_worker(0) ? watches_[0]->reason() : std::string_view();
  }
  [[nodiscard]] std::uint16_t weight(std::size_t service) const { return watches_[service]->weight(); }
  void set_weight(std::uint16_t weight) {
    for (const auto& watch : watches_) watch->set_weight(weight);
  }
  void on_shared_failure(std::size_t service) { watches_[service]->on_shared_failure(); }
  [[nodiscard]] bool is_of_worker(std::size_t service) const { return watches_[service]->is_of_worker(); }

  /// For the tag `services`: "http:41233 grpc:41234"; empty for one without a name.
  [[nodiscard]] std::string tag() const;
  /// Nothing where the worker binds the port itself.
  [[nodiscard]] std::optional<admin::AcceptQueue> accept_queue(std::size_t service) const;

 private:
  const config::Config& config_;
  IpAddress advertised_;
  ServicePorts sockets_;
  std::vector<std::unique_ptr<WorkerWatch>> watches_;
};

}  // namespace shoal::app
