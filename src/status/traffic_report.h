// A server's traffic and ejection, as people see them.
#pragma once

#include <optional>
#include <string>

#include "admin/servers.h"
#include "base/time.h"
#include "sidecar/table/server.h"

namespace shoal::status {

/// Over all HAProxies. Where they differ, the reason is the gravest.
struct TrafficReport {
  admin::Traffic traffic;
  bool is_ejected = false;
  bool is_slow = false;
  std::string reason;                       // Empty if nothing is wrong.
  std::optional<admin::Severity> severity;  // This is set together with `reason`.

  void add(Instant now, const sidecar::Server& server);
};

/// It is in rotation, and fails many of its requests or completes none.
[[nodiscard]] bool is_failing(Instant now, const sidecar::Server& server);

}  // namespace shoal::status
