// Builds the parts of `shoal status` and `shoal health` that come from sidecar::Core.
#pragma once

#include "admin/health.h"
#include "admin/status.h"
#include "base/containers.h"
#include "config/config.h"
#include "sidecar/core.h"
#include "status/servers/server_list.h"

namespace shoal::status {

using ProxyFactsList = InlineVector<admin::ProxyFacts, config::kSocketsMax>;

/// The result holds string views into `core` and `settings`.
[[nodiscard]] ProxyFactsList proxy_facts(const sidecar::Core& core, const config::Haproxy& settings, Instant now);

/// Counts the live tasks, and lists them in up to admin::kRowsMax rows, one per task and backend. Tasks that no HAProxy
/// has in rotation or in reserve come first.
void fill_backends(const sidecar::Core& core, const KeyLookup& key_of, admin::SidecarStatus& out);
/// Lists the traffic-splitting rules. The caller must set each rule's `is_from_settings`, because `core` does not know
/// whether a rule came from the settings or from a command.
void fill_rules(const sidecar::Core& core, admin::SidecarStatus& out);
void fill_services(admin::Services all, admin::SidecarStatus& out);
/// Lists the HAProxies and two kinds of servers in them: failing servers that stay in rotation because too few would
/// remain (haproxy.removal_floor), and unmanaged servers that have a task's address.
void fill_proxies(const sidecar::Core& core, const ProxyFactsList& proxies, admin::SidecarStatus& out);

}  // namespace shoal::status
