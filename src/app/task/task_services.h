// TaskServices owns the socket and the health monitoring of each service that a task offers. A task (`shoal task`) is
// the parent process of the user's server, the worker. Successive workers are identified by generation numbers.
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

/// Warns if a service does not listen on the advertised address. Gossip announces only the service's port, so HAProxy
/// would send the requests to whichever program has that port on the advertised address. The check runs only with
/// gossip enabled, and only for sockets that shoal binds and that HAProxy reaches without NAT or a port mapping.
void warn_of_other_addresses(const config::Config& config, const IpAddress& advertised, Log& log);

/// Describes how the service is bound, which determines the address written to its etcd key.
[[nodiscard]] etcd::Binding binding_of(const config::Config& config, std::size_t service);

class TaskServices {
 public:
  TaskServices(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, CheckContext& checks,
               WorkerWatchHandler& handler);

  /// Binds the sockets of all services. An error message names the setting, the address and the likely fix.
  [[nodiscard]] Result<void> open();
  /// Stops the health monitoring and closes shoal's copies of the listening sockets.
  void stop_serving();

  [[nodiscard]] std::size_t size() const { return sockets_.size(); }
  /// Methods without a `generation` argument refer to the serving worker, which is the last nonzero generation passed
  /// to follow().
  [[nodiscard]] ServicePorts& sockets() { return sockets_; }
  /// The result is valid until a generation starts, ends or is released.
  [[nodiscard]] std::span<const ServiceSocket> sockets_of(std::uint32_t generation) const {
    return sockets_.of(generation).used;
  }
  [[nodiscard]] const ServiceSocket& first() const { return sockets_[0]; }
  /// Returns the port that HAProxy should connect to, which may differ from the bound port.
  [[nodiscard]] std::uint16_t port(std::size_t service) const;
  [[nodiscard]] std::uint16_t port_of(std::uint32_t generation, std::size_t service) const;
  /// Returns the strategy for replacing the serving worker, which depends on its ports and on worker.renewal.
  [[nodiscard]] task::RenewalWay renewal_way() const { return sockets_.renewal_way(); }
  /// Allows the generation's ports to be freed, because no HAProxy uses them any more. See ServicePorts::release.
  void release(std::uint32_t generation) { sockets_.release(generation); }

  /// Returns the service's addresses as announced by gossip and in etcd. Returns an empty list if the announced port
  /// differs from the bound port.
  [[nodiscard]] std::vector<IpAddress> announced_addresses(std::size_t service) const;

  void advertised_at(const IpAddress& address);
  /// Starts to monitor `ready_generation`, which is 0 if no worker is ready. Bit i of `accepts` is set if that worker
  /// has been seen to accept connections for service i. See WorkerWatch::follow.
  void follow(std::uint32_t ready_generation, std::uint32_t accepts);
  /// Returns the result of the service's own health check, or true if it has none.
  [[nodiscard]] bool is_healthy(std::size_t service) const;
  /// Returns the result of the worker.health check, which applies to the worker as a whole.
  [[nodiscard]] bool is_worker_healthy() const { return !is_of_worker(0) || watches_[0]->health().is_healthy(); }
  /// Returns the reason why the worker.health check fails, or an empty string if the worker is healthy.
  [[nodiscard]] std::string_view worker_fault() const {
    return is_of_worker(0) ? watches_[0]->reason() : std::string_view();
  }
  [[nodiscard]] std::uint16_t weight(std::size_t service) const { return watches_[service]->weight(); }
  void set_weight(std::uint16_t weight) {
    for (const auto& watch : watches_) watch->set_weight(weight);
  }
  void on_shared_failure(std::size_t service) { watches_[service]->on_shared_failure(); }
  [[nodiscard]] bool is_of_worker(std::size_t service) const { return watches_[service]->is_of_worker(); }

  /// Returns the value of the `services` tag, such as "http:41233 grpc:41234". Unnamed services are omitted.
  [[nodiscard]] std::string tag() const;
  /// Returns nullopt if the worker binds the port itself.
  [[nodiscard]] std::optional<admin::AcceptQueue> accept_queue(std::size_t service) const;

 private:
  const config::Config& config_;
  IpAddress advertised_;
  ServicePorts sockets_;
  std::vector<std::unique_ptr<WorkerWatch>> watches_;
};

}  // namespace shoal::app
