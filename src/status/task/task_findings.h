// Diagnoses problems with a running task for `shoal doctor`. A task is a `shoal task` process, and its worker is the
// user's server that it runs.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"
#include "admin/status.h"
#include "base/endpoint.h"
#include "status/task/task_report.h"
#include "status/task/worker_advice.h"

namespace shoal::status {

/// Describes how the task is configured to find a proxy or sidecar.
struct JoinSetup {
  bool is_local = false;
  bool has_seeds = true;
  bool has_routes = false;
};

/// Holds what the task has observed on its own host.
struct HostFacts {
  Endpoint gossip_address{};
  // The next two fields explain why a starting worker is not ready, and how to fix that. They are empty for the first
  // few seconds after the worker starts.
  std::string_view start_trouble{};
  std::string_view start_fix{};
  std::vector<WorkerTrouble> open_ports{};  // These ports are open on an address where they should be closed.
  JoinSetup join{};
};

void find_in_task(const TaskReport& report, const admin::TaskStatus& task, const HostFacts& host, Instant since,
                  std::vector<admin::Finding>& out);

}  // namespace shoal::status
