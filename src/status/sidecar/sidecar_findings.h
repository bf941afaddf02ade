// Diagnoses problems with a sidecar's HAProxies, its tasks and the tasks' clocks, for `shoal doctor`.
#pragma once

#include <vector>

#include "admin/blockers.h"
#include "admin/findings.h"
#include "config/config.h"
#include "sidecar/core.h"

namespace shoal::status {

/// Adds a blocker (a problem that stops the sidecar from working) for each HAProxy that is unreachable or cannot accept
/// servers. If shoal manages servers by writing haproxy.cfg (mode "render"), skips sockets that have never responded.
void add_haproxy_blockers(const sidecar::Core& core, const config::Haproxy& haproxy, admin::Blockers& out);

/// Appends the problems that `add_haproxy_blockers` does not cover. `unix_ms` is `now` as Unix time in milliseconds.
void find_in_sidecar(const sidecar::Core& core, const config::Haproxy& haproxy, Instant now, std::int64_t unix_ms,
                     std::vector<admin::Finding>& out);
/// Reports the tasks that have yet to fetch their tags from Amazon ECS. Traffic-splitting rules may need those tags.
void find_pending_tags(const sidecar::Core& core, const sidecar::TagSource& tags, std::vector<admin::Finding>& out);

}  // namespace shoal::status
