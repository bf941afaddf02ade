// Exports a sidecar's metrics, which cover its HAProxies, their servers, and the latency of changes.
#pragma once

#include <array>

#include "admin/exposition.h"
#include "admin/route_list.h"
#include "config/config.h"
#include "sidecar/core.h"
#include "status/sidecar/backend_labels.h"
#include "status/sidecar/hung_servers.h"

namespace shoal::status {

using LabelsByHaproxy = std::array<BackendLabels, sidecar::Options::kProxiesMax>;

/// `routes` is empty unless the sidecar keeps routes. The caller keeps `labels` from one call to the next. `unix_time`
/// is `now` expressed as time since the Unix epoch.
void measure_sidecar(admin::Exposition& out, const sidecar::Core& core, const config::Haproxy& haproxy,
                     const admin::RouteList& routes, const HungServers& hung, LabelsByHaproxy& labels, Instant now,
                     Duration unix_time);

}  // namespace shoal::status
