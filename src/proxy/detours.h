// Writes the parts of the proxy's haproxy.cfg that compress responses, and that count a request's body for max_body.
//
// HAProxy does both with filters, and a filter belongs to a whole section. In a service's backend it would need a
// reload, would apply to all routes of that backend, and would rule out haproxy::kLastTryRule, which keeps a POST from
// being delivered twice. So each filter has a backend of its own, from which a request returns to HAProxy through a
// socket:
//
//   frontend shoal_www -> backend shoal_compressed or shoal_metered -> frontend shoal_detour -> the route's backend
#pragma once

#include "proxy/config_lines.h"
#include "proxy/proxy_config.h"

namespace shoal::proxy {

struct DetourSurroundings {
  bool has_own_log = false;  // True if the user's lines change the access log of the public frontend.
  bool shares_lua = false;   // True if HAProxy's threads share one copy of the Lua scripts.
};

/// Writes a frontend's `use_backend` lines for the requests that need a filter.
void write_detour_switches(bool has_memory_budget, const ConnectionLimits& connections, ConfigLines& out);
void write_detours(const ConfigOptions& options, const DetourSurroundings& around, ConfigLines& out);

}  // namespace shoal::proxy
