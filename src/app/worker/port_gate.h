// PortGate keeps a new task from executing requests that were meant for the previous owner of its address.
//
// Suppose that a task of the service A dies at 10.0.3.7:8080, and a task of B starts there. B's passed socket listens
// long before B's worker accepts, so a HAProxy that still has A's server would fill the queue with A's requests. The
// socket therefore begins with its gate shut: it drops every connection except shoal's readiness probes, which are
// signed. HAProxy's connect times out, so it sends the request elsewhere, even a POST, and its sidecar removes the
// server. TaskServices opens the gate when the service is announced.
//
// A client repeats a dropped SYN, and could get in just after that. So a ready worker is not reported while clients
// keep trying. On the other hand, a worker may need a request from itself or from its check command to become ready, so
// the gate does not stay shut for ever once the worker accepts.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "app/worker/service_socket.h"
#include "app/worker/worker_probe.h"
#include "base/log.h"
#include "config/config.h"

namespace shoal::app {

class PortGate {
 public:
  struct Checks {
    bool is_probed_at_once = false;    // True if a readiness probe waits in the socket's queue from the start.
    bool has_unsigned_checks = false;  // True if a readiness check, such as a command, may connect without a signature.
  };

  /// `on_change` is called whenever delays_readiness() may have become false.
  PortGate(reactor::Loop& loop, const config::Config& config, Log& log, std::function<void()> on_change);

  /// Call this when a worker has started with this socket. It does nothing unless the socket is gated.
  void watch(const ServiceSocket& socket, Checks checks);
  void stop();

  [[nodiscard]] bool is_shut() const { return socket_ && socket_->is_gated(); }
  /// Returns true if the worker must not be reported as ready yet, because a client may still repeat a dropped SYN.
  [[nodiscard]] bool delays_readiness();

 private:
  void poll();
  void count_drops();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  std::function<void()> on_change_;
  std::optional<ServiceSocket> socket_;
  // Leaves an empty connection in the queue, whose disappearance shows that the worker accepts.
  WorkerProbe marker_;
  reactor::Timer timer_;
  Instant opens_from_{};  // From then on, the gate opens as soon as the worker accepts.
  Instant quiet_at_{};
  std::uint32_t drops_ = 0;
  bool has_logged_ = false;
};

}  // namespace shoal::app
