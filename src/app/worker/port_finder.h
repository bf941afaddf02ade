// The shell of task::PortChoice. It looks where a starting worker listens, and tells its owner where to probe for
// readiness. The passed socket wins as soon as the worker accepts on it, and the offered port wins over one of the
// worker's own. Both are watched until worker.ready_timeout has passed, even if the worker already serves elsewhere.
#pragma once

#include <optional>

#include "app/worker/service_ports.h"
#include "app/worker/worker_inspection.h"
#include "app/worker/worker_probe.h"
#include "task/port_choice.h"

namespace shoal::app {

class PortFinderHandler {
 public:
  virtual ~PortFinderHandler() = default;
  /// The worker should be probed at this socket from now on.
  virtual void on_port_found(const ServiceSocket& socket) = 0;
  /// No port can be chosen, and the log has said why. An empty trouble ends the previous one.
  virtual void on_port_trouble(const diagnosis::WorkerTrouble& trouble) = 0;
  /// The worker has bound the offered port where HAProxy cannot reach it, and might take the passed socket without it.
  virtual void on_offer_misused() = 0;
};

class PortFinder {
 public:
  PortFinder(reactor::Loop& loop, const config::Config& config, Log& log, PortFinderHandler& handler);

  /// Does nothing if `ports` has no offered port. `previous` belongs to the last worker that served.
  void start(const WorkerFamily& family, const GenerationPorts& ports, const GenerationPorts& previous,
             const IpAddress& advertised);
  /// Says that the worker is ready at the socket that was found last, or at the passed one if none was.
  void on_ready();
  void stop();

 private:
  struct Search {
    WorkerFamily family;
    ServiceSocket passed;
    ServiceSocket offered;
    task::PortChoice choice;
    IpAddress wanted;  // HAProxy connects to this address.
    Instant started;
    std::uint16_t previous_port = 0;
    std::uint16_t probed_port = 0;
    bool is_ready = false;
    bool has_knocked = false;  // A connection of `knock_` waits in the passed socket's queue.
    task::PortVerdict::Kind told = task::PortVerdict::Kind::kNothing;
    Instant told_at{};
    std::uint16_t asked_port = 0;  // `metrics_` has asked this port.
    Instant answer_by{};
    bool has_doubt = false;  // The worker's code, or the lack of an HTTP response, speaks against `asked_port`.
  };

  void look(Search& search);
  [[nodiscard]] task::PortLook survey(const Search& search) const;
  void follow(Search& search, const task::PortVerdict& verdict, const task::PortLook& look);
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
