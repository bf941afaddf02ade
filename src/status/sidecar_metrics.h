// What a sidecar measures: its HAProxies, the servers there, and how long changes take.
#pragma once

#include "admin/exposition.h"
#include "config/config.h"
#include "sidecar/core.h"

namespace shoal::status {

/// `unix_time`: of `now`.
void measure_sidecar(admin::Exposition& out, const sidecar::Core& core, const config::Haproxy& haproxy, Instant now,
                     Duration unix_time);

}  // namespace shoal::status
