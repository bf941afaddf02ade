// The service's port, as worker.socket has it: a listener that the worker inherits, or a port that is kept for the
// worker to bind. Generations of the worker share a socket by copying the object; the last copy closes it.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "base/endpoint.h"
#include "base/result.h"
#include "config/config.h"
#include "reactor/net/listener.h"

namespace shoal::app {

class ServiceSocket {
 public:
  /// With WorkerSocket::kAuto the socket is passed.
  explicit ServiceSocket(config::WorkerSocket how) : how_(how), socket_(std::make_shared<reactor::ServiceListener>()) {}
  /// Describes a port that the worker has chosen and bound by itself. shoal holds nothing there.
  [[nodiscard]] static ServiceSocket of_worker(const Endpoint& bound);

  /// Binds `local`, and listens where the worker inherits it. The error names the address and the likely fix.
  /// With `is_gated`, a passed socket admits only signed connections until open_gate(). See PortGate.
  [[nodiscard]] Result<void> open(const Endpoint& local, bool is_gated = false);
  /// Closes the socket, also for all copies, and binds the same port again in another way.
  [[nodiscard]] Result<void> reopen_as(config::WorkerSocket how, bool is_gated);
  [[nodiscard]] const Endpoint& bound() const { return socket_->bound; }
  [[nodiscard]] config::WorkerSocket how() const { return how_; }

  /// The worker inherits the listener. Else nobody but the worker can accept there.
  [[nodiscard]] bool is_passed() const {
    return how_ == config::WorkerSocket::kPass || how_ == config::WorkerSocket::kAuto;
  }
  /// The port is a server's that shoal does not start: nothing is bound here.
  [[nodiscard]] bool is_attached() const { return how_ == config::WorkerSocket::kAttached; }
  /// For the worker, and for a look at the accept queue; -1 where the worker binds the port itself.
  [[nodiscard]] int listener() const { return is_passed() ? socket_->fd.get() : -1; }
  [[nodiscard]] bool is_gated() const { return listener() >= 0 && socket_->wants_signature; }
  /// Admits all connections from now on. This affects every copy of the socket.
  void open_gate() const;

  /// Right before each start of the worker: `reserve-close` lets go of the port, for a worker without SO_REUSEADDR.
  void before_worker();
  /// The worker is told to stop, or is gone: our copy of the listener is closed, so that the kernel refuses as soon as
  /// the worker's own is. A reserved port refuses by itself; it stays ours to the end, so that what HAProxy might still
  /// send there reaches nobody else.
  void stop_serving();

  /// For a worker that was not ready in time: what it should have done with the port.
  [[nodiscard]] std::string_view advice() const;

 private:
  config::WorkerSocket how_;
  std::shared_ptr<reactor::ServiceListener> socket_;
};

}  // namespace shoal::app
