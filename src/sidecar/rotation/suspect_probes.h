// Connects again and again to the endpoints of one HAProxy's suspect servers, until they refuse or the suspicion ends.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/server_task.h"
#include "sidecar/tasks/connects.h"

namespace shoal::sidecar {

class SuspectProbes {
 public:
  static constexpr Duration kIntervalWhileOpen = 5s;
  static constexpr Duration kIntervalWhileClosed = 10s;
  static constexpr Duration kValidFor = 15s;

  SuspectProbes(const Registry& registry, ServerTable& table, Connects& connects, PlanSchedule& schedule)
      : registry_(registry), table_(table), connects_(connects), schedule_(schedule) {}

  [[nodiscard]] static Probe result(Instant now, const Server& server);
  /// For one of so many servers that are all probed quickly; at most `usual`.
  [[nodiscard]] static Duration quick_interval(std::size_t servers, Duration usual);

  /// Before a decision: takes over what SilentHosts has just found.
  void add_known_silence(Instant now, Server& server) const;
  /// After a decision about a suspect. `instance` is the HAProxy's number.
  void probe_if_due(Instant now, std::uint32_t row, std::uint8_t instance);
  /// REQUIRES: the row waits for this connect.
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
