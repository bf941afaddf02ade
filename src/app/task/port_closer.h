// PortCloser closes a task's ports on the addresses where clients could bypass the proxy (config/closed_addresses.h).
//
// For example, gunicorn listens on 0.0.0.0:8000, on a host with the addresses 10.0.0.5 and 203.0.113.5. PortCloser
// opens a "decoy" on 203.0.113.5:8000. The kernel prefers that socket to the wildcard, and it drops every connection.
// A decoy needs no privileges, and can be removed when the task moves to its address. In contrast, newer kernels demand
// CAP_NET_ADMIN for a socket filter. SO_BINDTODEVICE cannot be undone, and cannot tell an interface's addresses apart.
//
// A decoy keeps the worker from binding the port anew, so it is removed as soon as the worker closes its listener. A
// task with node.local never moves, so its worker's listener is bound to the loopback interface instead, if possible.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "app/task/task_parts.h"
#include "config/task_backends.h"
#include "reactor/net/listener_events.h"
#include "reactor/net/tcp_table.h"

namespace shoal::app {

class PortCloser {
 public:
  /// A Leak is a port that should be closed on some address, and is not.
  struct Leak {
    std::size_t service = 0;
    std::uint32_t generation = 0;
    status::WorkerTrouble trouble{};
    // True if the port is open on a public address, and neither a shortage nor an attached server is the cause.
    bool is_refusable = false;
  };

  explicit PortCloser(const TaskParts& task);

  /// Starts the work. Call this again whenever the address changes.
  void advertised_at(const IpAddress& address);
  /// Closes what must be closed now, and looks often for a while. Call this just before and after a worker's start, and
  /// before a port is announced.
  void hurry();

  [[nodiscard]] std::vector<status::WorkerTrouble> troubles() const;
  /// Returns a leak that rules out a task with these backends, because it exposes a protected route's pages, or null.
  [[nodiscard]] const Leak* objection(const std::vector<config::TaskBackend>& backends) const;
  [[nodiscard]] bool has_leak() const { return !leaks_.empty(); }

 private:
  /// An Opening holds the listeners of one port that accept connections on addresses that should be closed.
  struct Opening {
    reactor::Binds listeners;
    std::vector<IpAddress> addresses;
  };

  void read_addresses();
  void look();
  void look_at(const LivePort& port);
  /// Also removes the port's decoys that are no longer needed.
  [[nodiscard]] Opening opening_of(const LivePort& port);
  /// Returns copies of the listeners' descriptors, and takes other programs' listeners out of `opening`. `failure` gets
  /// the reason if a copy is missing.
  [[nodiscard]] std::vector<reactor::OwnedFd> copy_listeners(const LivePort& port, Opening& opening,
                                                             std::optional<Error>& failure) const;
  [[nodiscard]] Result<void> close(const LivePort& port, Opening& opening);
  void report(const LivePort& port, const Opening& opening, const Error& error);

  const TaskParts& task_;
  reactor::ListenerEvents events_;
  reactor::Timer timer_;
  IpAddress advertised_;
  bool hears_of_addresses_ = false;
  std::vector<std::vector<IpAddress>> closed_;  // Each service's port must be closed on these addresses.
  std::set<ino_t> confined_;                    // These listeners are bound to the loopback interface.
  std::set<ino_t> seen_;                        // The present look has found these listeners.
  std::map<std::uint16_t, Leak> leaks_;
  Instant hurried_at_{};
  Instant retry_at_{};  // An attempt reads all of /proc, so one that has failed is not repeated before this time.
};

}  // namespace shoal::app
