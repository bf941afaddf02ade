// What a sidecar finds wrong with its HAProxies, with the tasks that it is to serve, and with their clocks.
#pragma once

#include <vector>

#include "admin/blockers.h"
#include "admin/findings.h"
#include "config/config.h"
#include "sidecar/core.h"

namespace shoal::status {

/// A HAProxy that does not answer, or takes no servers.
void add_haproxy_blockers(const sidecar::Core& core, const config::Haproxy& haproxy, admin::Blockers& out);

/// What is no blocker. `unix_ms`: of `now`.
void find_in_sidecar(const sidecar::Core& core, const config::Haproxy& haproxy, Instant now, std::int64_t unix_ms,
                     std::vector<admin::Finding>& out);
/// The tasks that still wait for their tags from ECS.
void find_pending_tags(const sidecar::Core& core, const sidecar::TagSource& tags, std::vector<admin::Finding>& out);

}  // namespace shoal::status
