// Stands in for HAProxy's check at the servers of etcd keys that are in maintenance during `--move-clients`.
//
// HAProxy does not check such a server, and a key outlives a killed task until its lease expires. Another program could
// take the address unnoticed, and get the requests when the server is opened again. So the sidecar connects to the
// address itself. A failure is a doubt (endpoints.h), which the task answers by renewing its lease.
//
// Members of the gossip need no such probes, because the end of a task's lifeline shows that it has died.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/server_task.h"
#include "sidecar/tasks/connects.h"

namespace shoal::sidecar {

class MaintenanceProbes {
 public:
  MaintenanceProbes(const GoalInputs& inputs, Endpoints& endpoints, ServerTable& table, Connects& connects,
                    PlanSchedule& schedule)
      : inputs_(inputs), endpoints_(endpoints), table_(table), connects_(connects), schedule_(schedule) {}

  /// Call this after each decision about a server under a rule that moves clients. `instance` is the HAProxy's number.
  void probe_if_due(Instant now, std::uint32_t row, std::uint8_t instance);
  /// REQUIRES: the row waits for this connect.
  void on_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result);

 private:
  const GoalInputs inputs_;
  Endpoints& endpoints_;
  ServerTable& table_;
  Connects& connects_;
  PlanSchedule& schedule_;
};

}  // namespace shoal::sidecar
