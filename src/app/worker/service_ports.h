// The ports of a task's services, for each generation of the worker.
//
// A new generation gets the sockets of the one that served before it. While that one still runs, a worker that binds
// its ports gets new ones instead. The old ports stay reserved until they are released, so that a HAProxy which has not
// moved yet cannot reach another program there.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "app/worker/service_socket.h"
#include "task/port_choice.h"
#include "task/renewal_progress.h"

namespace shoal::app {

struct GenerationPorts {
  std::uint32_t generation = 0;
  std::vector<ServiceSocket> given;      // The worker is started with these, one for each service.
  std::optional<ServiceSocket> offered;  // This port is in PORT, beside a passed socket.
  std::vector<ServiceSocket> used;       // The worker accepts on these. Only the first can differ from `given`.
  bool was_ready = false;
  bool is_gone = false;
  bool is_released = false;

  /// Returns kNone unless the worker was ready.
  [[nodiscard]] task::PortSource source() const;
};

/// As a range, ServicePorts holds the sockets of the serving generation. Their addresses in memory never change.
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

  /// Returns the serving generation's ports if `generation` is unknown. The next change invalidates the reference.
  [[nodiscard]] const GenerationPorts& of(std::uint32_t generation) const { return all_[index_of(generation)]; }
  [[nodiscard]] const GenerationPorts& serving() const { return of(serving_); }
  [[nodiscard]] task::RenewalWay renewal_way() const;

  /// Chooses the ports of a generation that is about to start. `overlaps` says that the serving one still runs. With
  /// `own_port`, a passed socket is not shared either, if the settings allow another.
  [[nodiscard]] Result<void> prepare(std::uint32_t generation, bool overlaps, bool own_port);
  /// Turns the passed sockets into reservations of the same ports. REQUIRES: no worker holds them.
  [[nodiscard]] Result<void> reserve_instead(std::uint32_t generation, config::WorkerSocket how);
  void withdraw_offer(std::uint32_t generation) { all_[index_of(generation)].offered.reset(); }
  /// Records that the generation is ready, and where it accepts for the first service.
  void on_ready(std::uint32_t generation, const ServiceSocket& first);
  void on_gone(std::uint32_t generation);
  /// Makes this the serving generation.
  void serve(std::uint32_t generation);
  /// Says that no HAProxy uses the generation's ports. They are given up once it is gone and another one serves.
  void release(std::uint32_t generation);

 private:
  [[nodiscard]] std::size_t index_of(std::uint32_t generation) const;
  [[nodiscard]] GenerationPorts* find(std::uint32_t generation);
  [[nodiscard]] Result<void> bind_anew(std::size_t service, ServiceSocket& socket) const;
  [[nodiscard]] Result<void> reopen_all(GenerationPorts& ports, config::WorkerSocket how);
  [[nodiscard]] bool is_over(const GenerationPorts& ports) const;
  [[nodiscard]] bool is_needed(const ServiceSocket& socket) const;
  void retire(GenerationPorts& ports);
  void settle();

  const config::Config& config_;
  std::vector<GenerationPorts> all_;  // The oldest comes first. Generation 0 stands in until a worker has served.
  std::vector<ServiceSocket> sockets_;
  std::uint32_t serving_ = 0;
};

}  // namespace shoal::app
