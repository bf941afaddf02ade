// Collects the problems ("findings") that all proxies and sidecars report, for `shoal doctor --join`.
#pragma once

#include <cstddef>
#include <vector>

#include "admin/findings.h"
#include "admin/sidecar_report.h"

namespace shoal::cli {

/// Appends each sidecar's findings to `out`, labelled with the sidecar's name, and adds a finding for each sidecar that
/// could not be queried. Returns the number of sidecars that responded.
std::size_t add_cluster_findings(const admin::ClusterReport& report, std::vector<admin::Finding>& out);

}  // namespace shoal::cli
