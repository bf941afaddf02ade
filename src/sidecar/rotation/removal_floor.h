// Applies the rules of floor.h to the servers of one HAProxy: probes the endpoints of those whose task is said to be
// gone, and keeps them in rotation while too little of their backend would remain.
//
//   not asked --in rotation--> probing --no room--> held
//       |                         |                  |
//       +-------- else --------> released <----------+   refused, room, silent for too long, or lapsed
//
// From each stage back to "not asked" when the task is back, or has departed. One that was released for a lapse
// (identity.h) is probing again when its task has confirmed it, even if gossip still calls that failed.
#pragma once

#include <cstdint>

#include "base/lazy_array.h"
#include "base/time.h"
#include "sidecar/policy/floor.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_goal.h"
#include "sidecar/table/server_table.h"
#include "sidecar/tasks/connects.h"

namespace shoal::sidecar {

class RemovalFloor {
 public:
  RemovalFloor(const GoalInputs& inputs, ServerTable& table, Connects& connects, PlanSchedule& schedule);

  /// A planning pass begins: the backends have to be counted again.
  void begin_pass() { has_shares_ = false; }
  /// What is to be done of `goal` now: a server that is asked to leave stays as it is until it may.
  [[nodiscard]] Wanted apply(Instant now, std::uint32_t row, const Wanted& goal, Reporter& report);

  /// The server's backend, as counted in this pass.
  [[nodiscard]] const PoolShare& share(Instant now, const Server& server) { return share_of(now, server); }

  [[nodiscard]] bool waits_for(std::uint32_t row, const Connect& connect) const {
    return table_[row].floor.probe_.connect == connect.id;
  }
  /// REQUIRES: waits_for(row, connect).
  void on_probe_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result);
  static void forget_probe(Server& server) { server.floor.probe_ = PlaceAnswer{}; }
  /// HAProxy has refused a command. A server that still serves is judged again, since others may leave meanwhile.
  static void on_refusal(Server& server);

  /// Whether a server that HAProxy does not have, and that is not wanted, keeps its row: to be put back, or to count as
  /// missing from its backend.
  [[nodiscard]] bool needs_row(Instant now, const Server& server, const Wanted& goal) const;

 private:
  using Stage = FloorState::Stage;

  static void release(Server& server, std::string_view why, Reporter& report);
  [[nodiscard]] bool is_needed_back(Instant now, const Server& server);
  static void reset(Server& server, Reporter& report);
  [[nodiscard]] Wanted apply_to_kept(Instant now, std::uint32_t row, const Wanted& goal, Reporter& report);
  [[nodiscard]] Wanted apply_to_released(Instant now, std::uint32_t row, const Wanted& goal, Reporter& report);
  [[nodiscard]] Endpoint endpoint_to_probe(const Server& server) const;
  void follow_absent(Instant now, std::uint32_t row, const Wanted& goal, Reporter& report);
  [[nodiscard]] bool is_short_of_living(Instant now, const Server& server);
  [[nodiscard]] Wanted goal_while_kept(const Server& server) const;
  void probe(Instant now, std::uint32_t row, Duration usual_interval, Reporter& report);
  [[nodiscard]] Duration probe_interval(Instant now, const Server& server, Duration usual) const;
  [[nodiscard]] PoolShare& share_of(Instant now, const Server& server);
  void count(Instant now, const Server& server, PoolShare& share) const;
  [[nodiscard]] bool is_missing(Instant now, const Server& server, const Wanted& goal) const;
  [[nodiscard]] bool is_forgotten(Instant now, const Server& server) const;

  GoalInputs inputs_;
  ServerTable& table_;
  Connects& connects_;
  PlanSchedule& schedule_;
  LazyArray<PoolShare> shares_;  // By backend number; counted when a pass first needs them.
  bool has_shares_ = false;
};

}  // namespace shoal::sidecar
