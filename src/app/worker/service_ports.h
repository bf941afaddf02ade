// ServicePorts tracks the ports of a task's services for each generation of the worker (the user's server, which `shoal
// task` runs). Every start of the worker is a new generation. A worker either inherits a listening socket from shoal (a
// "passed" socket), or binds a port that shoal has reserved for it.
//
// A new generation normally reuses its predecessor's sockets. But a worker that binds reserved ports gets new ones if
// its predecessor is still running and the settings do not fix the ports. The old ports stay reserved until release(),
// so that an HAProxy that still uses them cannot reach an unrelated program.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "app/worker/service_socket.h"
#include "task/port_choice.h"
#include "task/renewal_progress.h"

namespace shoal::app {

struct GenerationPorts {
  std::uint32_t generation = 0;
  std::vector<ServiceSocket> given;  // The worker is started with these sockets, one per service.
  // This port is offered in $PORT, to a worker that may also choose another. It is given[0] if no socket is passed.
  std::optional<ServiceSocket> offered;
  // The worker actually accepts connections on these sockets. They equal `given`, except that used[0] may be the
  // offered port or a port of the worker's own choice.
  std::vector<ServiceSocket> used;
  std::vector<std::string> command{};
  bool is_untried = false;  // True if no worker with this command has shown which kind of socket it needs.
  bool was_ready = false;
  bool is_gone = false;
  bool is_released = false;
  std::vector<std::uint16_t> candidates{};  // A starting worker listens on these ports, and one may become used[0].

  /// Returns whether the worker serves on the passed socket, on a port from shoal, or on a port of its own choice.
  /// Returns kNone if the worker has never been ready.
  [[nodiscard]] task::PortSource source() const;
};

/// A LivePort is a port on which a worker of the task listens, or is expected to.
struct LivePort {
  std::uint16_t number = 0;
  std::size_t service = 0;
  std::uint32_t generation = 0;  // This is the newest generation that has the port.
  int passed = -1;               // This is shoal's descriptor of a passed socket.
  bool is_served = false;        // True if that generation has become ready on the port.
  bool is_candidate = false;     // True if the port may turn out to be none of the task's.
};

/// A Decoy is a socket of shoal's that closes a port on one address (reactor::open_decoy).
struct Decoy {
  IpAddress address;
  reactor::OwnedFd fd;
};

/// Iterating over a ServicePorts yields the serving generation's sockets. Pointers to these elements stay valid.
class ServicePorts {
 public:
  explicit ServicePorts(const config::Config& config);

  /// Binds the first generation's ports. The error names the setting, the address and the likely fix.
  [[nodiscard]] Result<void> open();
  /// Closes shoal's copies of all listeners.
  void stop_serving();

  [[nodiscard]] const ServiceSocket* begin() const { return sockets_.data(); }
  [[nodiscard]] const ServiceSocket* end() const { return begin() + size(); }
  [[nodiscard]] std::size_t size() const { return sockets_.size(); }
  [[nodiscard]] const ServiceSocket& operator[](std::size_t service) const { return sockets_[service]; }

  /// Returns the ports of `generation`, or of the serving generation if `generation` is unknown. Any non-const call
  /// invalidates the reference.
  [[nodiscard]] const GenerationPorts& of(std::uint32_t generation) const { return all_[index_of(generation)]; }
  [[nodiscard]] const GenerationPorts& serving() const { return of(serving_); }
  [[nodiscard]] task::RenewalWay renewal_way() const;
  /// A worker that keeps its state in a file is stopped first, unless worker.renewal says otherwise.
  void set_keeps_state(bool keeps_state) { keeps_state_ = keeps_state; }
  [[nodiscard]] std::vector<std::uint32_t> generations() const;
  /// Returns each port once. The serving generation's ports count even after its exit, since the next one may take
  /// them.
  [[nodiscard]] std::vector<LivePort> live_ports() const;
  /// Returns the decoys of each port. They are kept here because they must be closed before shoal binds a port anew.
  [[nodiscard]] std::map<std::uint16_t, std::vector<Decoy>>& decoys() { return decoys_; }

  /// Chooses the ports for a generation that is about to start. `overlaps` is true if the serving generation is still
  /// running. If the serving generation uses a passed socket, the two then share it, unless `own_port` is set and the
  /// settings allow a new port. A new `command` gets the sockets of a first start, unless it has to share them.
  [[nodiscard]] Result<void> prepare(std::uint32_t generation, const std::vector<std::string>& command, bool overlaps,
                                     bool own_port);
  /// Closes the passed sockets and reserves their ports, so that the worker can bind them itself.
  /// If `may_choose` is true, the worker may still open a port of its own choice instead.
  /// REQUIRES: no worker has the sockets open.
  [[nodiscard]] Result<void> reserve_instead(std::uint32_t generation, config::WorkerSocket how, bool may_choose);
  /// Keeps passing no sockets after reserve_instead(), even if the worker then fails.
  void never_pass_again() { may_pass_again_ = false; }
  void withdraw_offer(std::uint32_t generation) { all_[index_of(generation)].offered.reset(); }
  void on_candidates(std::uint32_t generation, std::vector<std::uint16_t> numbers);
  /// Records that the generation is ready. `first` is the socket on which it accepts connections for service 0.
  void on_ready(std::uint32_t generation, const ServiceSocket& first);
  void on_gone(std::uint32_t generation);
  void serve(std::uint32_t generation);
  /// Call this when no HAProxy uses the generation's ports any more. The ports are freed once that generation has
  /// exited and another generation is serving.
  void release(std::uint32_t generation);

 private:
  [[nodiscard]] std::size_t index_of(std::uint32_t generation) const;
  [[nodiscard]] GenerationPorts* find(std::uint32_t generation);
  [[nodiscard]] bool needs_gate(std::size_t service) const;
  [[nodiscard]] Result<void> bind_anew(std::size_t service, ServiceSocket& socket) const;
  [[nodiscard]] Result<void> bind_first_ports(GenerationPorts& ports) const;
  /// Binds new ports for those of the serving generation that `next` cannot share.
  [[nodiscard]] Result<void> replace_used_ports(GenerationPorts& next, bool overlaps, bool own_port) const;
  [[nodiscard]] Result<void> reopen(ServiceSocket& socket, config::WorkerSocket how, bool is_gated = false);
  [[nodiscard]] Result<void> reopen_all(GenerationPorts& ports, config::WorkerSocket how);
  [[nodiscard]] bool is_over(const GenerationPorts& ports) const;
  [[nodiscard]] bool is_needed(const ServiceSocket& socket) const;
  void retire(GenerationPorts& ports);
  void settle();

  const config::Config& config_;
  // Entries are ordered oldest first. Generation 0 has no worker, and holds the ports from open() until the first
  // worker serves.
  std::vector<GenerationPorts> all_;
  std::vector<ServiceSocket> sockets_;
  std::map<std::uint16_t, std::vector<Decoy>> decoys_;
  std::uint32_t serving_ = 0;
  bool may_pass_again_ = true;
  bool keeps_state_ = false;
};

}  // namespace shoal::app
