// Decides which backends the metrics and the status page describe. A backend that clients need stays among them after
// its last server has gone, because that is when an alert matters most.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "admin/client_traffic.h"
#include "admin/route_list.h"
#include "sidecar/core.h"

namespace shoal::status {

struct WatchedBackend {
  // True if the backend has tasks, or should have some. One that works without tasks must not look as if it were empty.
  bool is_for_tasks = false;
  bool has_routes = false;
  std::uint32_t routes_down = 0;  // Counts the routes that cannot serve, unless an operator wants that.
};
using WatchedBackends = std::map<std::string, WatchedBackend, std::less<>>;

/// Returns the backends of the HAProxy with the number `proxy`. `routes` is empty unless the sidecar keeps routes.
[[nodiscard]] WatchedBackends watched_backends(const sidecar::Core& core, std::size_t proxy,
                                               const admin::RouteList& routes);

/// Returns the traffic of each watched backend that has had a request in the last few minutes.
[[nodiscard]] std::vector<admin::ClientTraffic> client_traffic(const sidecar::Core& core,
                                                               const admin::RouteList& routes, Instant now);

}  // namespace shoal::status
