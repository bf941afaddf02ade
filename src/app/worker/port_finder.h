// PortFinder finds the port on which a starting worker (the user's server process) listens, so that its owner knows
// where to probe for readiness. It does the I/O for task::PortChoice. The candidates are, in order of preference:
//   1. the "passed" socket, which the worker inherits from shoal, once the worker accepts a connection on it;
//   2. the "offered" port, which shoal puts in the environment variable PORT;
//   3. a port that the worker chose itself.
// The first two are watched for the worker's whole life, even if it already serves on another port. The port that the
// previous worker chose itself is watched until worker.ready_timeout expires. PortWatch judges all other late ports.
#pragma once

#include <optional>

#include "app/worker/port_scan.h"
#include "app/worker/service_ports.h"
#include "app/worker/worker_inspection.h"
#include "app/worker/worker_probe.h"
#include "task/port_choice.h"

namespace shoal::app {

class PortFinderHandler {
 public:
  virtual ~PortFinderHandler() = default;
  /// Reports the ports on which the worker listens, any of which may be chosen.
  virtual void on_candidates(const task::PortScan& found) = 0;
  /// The worker should be probed at this socket from now on.
  virtual void on_port_found(const ServiceSocket& socket) = 0;
  /// Reports why no port can be chosen. The reason is already logged. An empty `trouble` clears the previous report.
  virtual void on_port_trouble(const status::WorkerTrouble& trouble) = 0;
  /// Reports that the worker has bound the offered port on an address that HAProxy cannot reach. If restarted without
  /// that offer, the worker might use the passed socket instead.
  virtual void on_offer_misused() = 0;
};

class PortFinder {
 public:
  PortFinder(reactor::Loop& loop, const config::Config& config, Log& log, PortFinderHandler& handler);

  /// Starts the search. Does nothing if `ports` has no offered port, as when the settings fix the port. `previous`
  /// holds the ports of the last worker that served.
  void start(const WorkerFamily& family, const GenerationPorts& ports, const GenerationPorts& previous,
             const IpAddress& advertised, const task::SidePorts& side_ports);
  /// Call this when the worker is ready on the socket last given to on_port_found(), or on the passed socket if there
  /// has been no such call.
  void on_ready();
  void stop();

 private:
  struct Search {
    ScannedWorker worker;
    ServiceSocket passed;  // This is only a reserved port if the worker inherits no socket.
    ServiceSocket offered;
    task::PortChoice choice;
    Instant started;
    bool was_own_port = false;  // This is true if the previous worker chose `worker.previous_port` itself.
    std::uint16_t probed_port = 0;
    bool is_ready = false;
    bool has_knocked = false;  // This is true once `knock_` has opened a test connection to the passed socket.
    task::PortVerdict::Kind told = task::PortVerdict::Kind::kNothing;
    Instant told_at{};
    std::uint16_t asked_port = 0;  // GET /metrics was sent to this port, to detect a port that only serves metrics.
    Instant answer_by{};
    // This is true if `asked_port` is probably not the service's port: it did not respond to HTTP, or the worker's
    // program has code for a passed socket and so will probably serve there instead.
    bool has_doubt = false;
  };

  void look(Search& search);
  [[nodiscard]] static bool has_better_port(const Search& search);
  [[nodiscard]] task::PortScan survey(const Search& search) const;
  void follow(Search& search, const task::PortVerdict& verdict, const task::PortScan& look);
  [[nodiscard]] bool is_examined(Search& search, const task::OpenPort& port);
  void probe_at(Search& search, const ServiceSocket& socket);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  PortFinderHandler& handler_;
  WorkerProbe knock_;
  WorkerProbe metrics_;
  reactor::Timer timer_;
  std::optional<Search> search_;
};

}  // namespace shoal::app
