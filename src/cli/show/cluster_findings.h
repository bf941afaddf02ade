// Collects the problems ("findings") that all proxies and sidecars report, for `shoal doctor --join`.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "admin/sidecar_report.h"

namespace shoal::cli {

inline constexpr const char* kAlignProxies =
    "if that lasts, give the proxies the same proxy.routes, proxy.domains and version of shoal";

/// Appends each sidecar's findings to `out`, labelled with the sidecar's name, and adds a finding for each sidecar that
/// could not be queried. Returns the number of sidecars that responded.
std::size_t add_cluster_findings(const admin::ClusterReport& report, std::vector<admin::Finding>& out);

/// Adds a finding if the proxies protect the route's requests differently. `report` holds their responses to kAskRoute,
/// and `all` lists the routes of the cluster.
void add_protection_finding(const std::string& route, const admin::ClusterReport& report, const admin::RouteList& all,
                            std::vector<admin::Finding>& out);

}  // namespace shoal::cli
