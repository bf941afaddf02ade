// Reports the maintenance of whole backends (`shoal maint --backend`) at one proxy or sidecar.
#pragma once

#include <string>
#include <vector>

#include "admin/maintenance.h"
#include "admin/route_list.h"
#include "admin/servers.h"
#include "route/router.h"

namespace shoal::status {

/// Returns the version of the last change to the backend's maintenance, or 0 if none is known.
[[nodiscard]] std::int64_t maintenance_version(const route::Router& router, const std::string& backend);

/// Returns true if this sidecar's HAProxy answers the backend's requests with the maintenance page, or is about to.
[[nodiscard]] bool shows_maintenance_page(const route::Router& router, std::string_view backend);

/// The caller must set `needs_no_task` in the result.
[[nodiscard]] admin::MaintenanceReport report_maintenance(const route::Router& router, const admin::RouteList& all,
                                                          const std::string& backend);

/// Says so in the reason of each server whose backend is in maintenance, because such a server gets no requests
/// although it is in rotation.
void note_maintenance(const route::Router& router, std::vector<admin::Server>& servers);

}  // namespace shoal::status
