// SuspectProbes repeatedly connects to one HAProxy's suspect servers, which are servers whose task (an instance of the
// user's service) is unready or may have died. It stops probing a server when the connection is refused or the task
// recovers.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/server_task.h"
#include "sidecar/tasks/connects.h"

namespace shoal::sidecar {

class SuspectProbes {
 public:
  /// A server that still gets requests ("open") is probed more often than a server that is out of rotation. Longer
  /// intervals would leave a dead server in rotation for longer. Shorter intervals would use up the limited concurrent
  /// probes when many hosts time out.
  static constexpr Duration kIntervalWhileOpen = 5s;
  static constexpr Duration kIntervalWhileClosed = 10s;
  /// A probe's result expires after this time, which must exceed both intervals.
  static constexpr Duration kValidFor = 15s;

  SuspectProbes(const Registry& registry, ServerTable& table, Connects& connects, PlanSchedule& schedule)
      : registry_(registry), table_(table), connects_(connects), schedule_(schedule) {}

  [[nodiscard]] static Probe result(Instant now, const Server& server);
  /// Returns a shortened interval between two probes of a server. To limit the total rate of probes, the interval grows
  /// with the number of `servers`, but never exceeds `usual`.
  [[nodiscard]] static Duration quick_interval(std::size_t servers, Duration usual);

  /// Records a timed-out probe if the server has no probe result yet, and its host is already known to be unresponsive.
  /// Call this before deciding whether the server stays in rotation.
  void add_known_silence(Instant now, Server& server) const;
  /// Call this after each decision about a suspect server. `instance` is the HAProxy's index.
  void probe_if_due(Instant now, std::uint32_t row, std::uint8_t instance);
  /// REQUIRES: `connect` is the pending probe of the server in `row`.
  void on_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result);
  static void forget(Server& server) { server.probe = {}; }

 private:
  [[nodiscard]] Duration interval(Instant now, const Server& server) const;

  const Registry& registry_;
  ServerTable& table_;
  Connects& connects_;
  PlanSchedule& schedule_;
};

}  // namespace shoal::sidecar
