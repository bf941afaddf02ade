// Summarizes a server's traffic for operators, including whether the server is ejected (temporarily taken out of
// rotation for errors or slowness).
#pragma once

#include <optional>
#include <string>

#include "admin/servers.h"
#include "base/time.h"
#include "sidecar/table/server.h"

namespace shoal::status {

/// Accumulates one server's traffic across all HAProxies. If they show different problems, `reason` describes the most
/// severe problem.
struct TrafficReport {
  admin::Traffic traffic;
  bool is_ejected = false;
  bool is_slow = false;
  std::string reason;                       // The reason is empty if nothing is wrong.
  std::optional<admin::Severity> severity;  // This is set together with `reason`.

  void add(Instant now, const sidecar::Server& server);
};

/// Returns true if the server is in rotation, and either fails many of its requests or completes none.
[[nodiscard]] bool is_failing(Instant now, const sidecar::Server& server);
/// Is like is_failing(), but returns false if retries hide most of the failures from clients.
[[nodiscard]] bool fails_clients(Instant now, const sidecar::Server& server);

}  // namespace shoal::status
