// The parts of `shoal status` and `shoal health` that come from a sidecar's core.
#pragma once

#include "admin/health.h"
#include "admin/status.h"
#include "base/containers.h"
#include "config/config.h"
#include "sidecar/core.h"
#include "status/server_list.h"

namespace shoal::status {

using ProxyFactsList = InlineVector<admin::ProxyFacts, config::kSocketsMax>;

/// The result borrows texts from `core` and `settings`.
[[nodiscard]] ProxyFactsList proxy_facts(const sidecar::Core& core, const config::Haproxy& settings, Instant now);

/// Counts the tasks, and lists as many as there is room for. Those that serve nowhere come first.
void fill_backends(const sidecar::Core& core, const KeyLookup& key_of, admin::SidecarStatus& out);
/// Lists the share rules. The caller sets `is_from_settings`, which the core does not know.
void fill_rules(const sidecar::Core& core, admin::SidecarStatus& out);
/// Lists the HAProxies, the servers that the removal floor holds in them, and unmanaged servers at a task's address.
void fill_proxies(const sidecar::Core& core, const ProxyFactsList& proxies, admin::SidecarStatus& out);

}  // namespace shoal::status
