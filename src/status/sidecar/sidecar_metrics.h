// Exports a sidecar's metrics, which cover its HAProxies, their servers, and the latency of changes.
#pragma once

#include "admin/exposition.h"
#include "config/config.h"
#include "sidecar/core.h"

namespace shoal::status {

/// `unix_time` is `now` expressed as time since the Unix epoch.
void measure_sidecar(admin::Exposition& out, const sidecar::Core& core, const config::Haproxy& haproxy, Instant now,
                     Duration unix_time);

}  // namespace shoal::status
