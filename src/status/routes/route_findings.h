// Reports problems with routes and their options as findings of `shoal doctor`.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "admin/route_list.h"
#include "config/config.h"
#include "route/router.h"

namespace shoal::status {

/// `own_backends` are the backends that the user has defined in proxy.lines.sections. Routes with the same problem
/// share one finding, because a proxy may have thousands of routes.
void add_route_findings(const admin::RouteList& all, const std::set<std::string, std::less<>>& own_backends,
                        std::vector<admin::Finding>& out);
/// Reports the tasks' routes whose auth=off or allow=off is overruled by a wider route in the settings.
void add_exemption_findings(const route::Router& router, std::vector<admin::Finding>& out);
/// Reports the routes that lead around another route's protection or max_body.
void add_bypass_findings(const admin::RouteList& all, const route::Router& router, std::vector<admin::Finding>& out);
/// Reports a loop of redirects between several services. A loop within one service's routes is refused at its start.
void add_loop_findings(const route::Router& router, std::vector<admin::Finding>& out);
/// Reports each protection that stays although its version has no task any more, because no command has lifted it.
void add_kept_protection_findings(const route::Router& router, std::vector<admin::Finding>& out);
/// Reports the routes whose protection locks out more clients than their owner may think. `schemes` has the users.
void add_lockout_findings(const admin::RouteList& all, const route::Router& router, const config::AuthSchemes& schemes,
                          std::vector<admin::Finding>& out);

}  // namespace shoal::status
