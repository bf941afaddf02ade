// The part of `shoal doctor --join` that collects the findings of all proxies and sidecars.
#pragma once

#include <cstddef>
#include <vector>

#include "admin/findings.h"
#include "admin/sidecar_report.h"

namespace shoal::cli {

/// Adds each sidecar's findings under its name, and a finding for each sidecar that could not be asked. Returns how
/// many have answered.
std::size_t add_cluster_findings(const admin::ClusterReport& report, std::vector<admin::Finding>& out);

}  // namespace shoal::cli
