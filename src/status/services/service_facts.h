// Gathers the facts about each service from all that a sidecar knows.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "admin/route_list.h"
#include "admin/servers.h"
#include "sidecar/core.h"
#include "status/services/crash_log.h"
#include "status/services/verdict.h"
#include "status/sidecar/hung_servers.h"

namespace shoal::status {

struct ServiceSources {
  const sidecar::Core& core;
  const sidecar::TagSource& tags;
  const HungServers& hung;
  const admin::RouteList& routes;  // This is empty unless the sidecar keeps routes.
  // These rows only add detail to the reasons, so a caller that needs none may leave them out.
  const std::vector<admin::Server>& servers;
  bool orders_certificates = false;
};

/// Returns true if the HAProxy has not answered for longer than a reload takes.
[[nodiscard]] bool is_silent(Instant now, const sidecar::HaproxyInstance& haproxy);

using FactsByBackend = std::map<std::string, ServiceFacts, std::less<>>;

/// Fills in all facts except `last_crash`. Returns nothing until the sidecar knows what its HAProxies have.
[[nodiscard]] FactsByBackend gather_facts(Instant now, const ServiceSources& sources, const CrashLog& crashes);

}  // namespace shoal::status
