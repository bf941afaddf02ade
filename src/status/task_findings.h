// What `shoal doctor` finds wrong with a running task.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"
#include "admin/status.h"
#include "base/endpoint.h"
#include "status/task_report.h"

namespace shoal::status {

/// How the task was told to find a proxy or sidecar.
struct JoinSetup {
  bool is_local = false;
  bool has_seeds = true;
  bool has_routes = false;
};

/// What the task has found out on its host.
struct HostFacts {
  Endpoint gossip_address{};
  // These say why a starting worker is not ready, and what to change. They are empty during its first seconds.
  std::string_view start_trouble{};
  std::string_view start_fix{};
  // These list where a local task's server listens on all addresses, as in "0.0.0.0:3000", and say what to change.
  std::vector<std::string> open_listeners{};
  std::string_view open_listener_fix{};
  JoinSetup join{};
};

void find_in_task(const TaskReport& report, const admin::TaskStatus& task, const HostFacts& host, Instant since,
                  std::vector<admin::Finding>& out);

}  // namespace shoal::status
