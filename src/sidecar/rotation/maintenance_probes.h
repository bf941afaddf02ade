// MaintenanceProbes probes standby servers whose tasks are registered in etcd. With `shoal share --move-clients`, the
// servers of a version that gets 0% of the requests are kept in maintenance, so that their sticky clients move.
//
// HAProxy runs no health checks during maintenance, and an etcd key outlives a killed task until its lease expires.
// Another program could take the address unnoticed, and get the requests when the server is enabled again. So the
// sidecar beside HAProxy connects to the address itself. After a refusal, or two other failures in a row, the server
// cannot be enabled until the task has renewed its lease (endpoints.h).
//
// Tasks that use gossip need no such probes. Each has a TCP connection with the sidecar, which closes when the task
// dies.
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

  /// Call this after each decision about a server whose backend uses --move-clients. `instance` is the HAProxy's index.
  void probe_if_due(Instant now, std::uint32_t row, std::uint8_t instance);
  /// REQUIRES: `connect` is the pending probe of the server in `row`.
  void on_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result);

 private:
  const GoalInputs inputs_;
  Endpoints& endpoints_;
  ServerTable& table_;
  Connects& connects_;
  PlanSchedule& schedule_;
};

}  // namespace shoal::sidecar
