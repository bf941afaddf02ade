// Fetches every sidecar's report for a command. In both functions, Error::code is the command's exit code.
#pragma once

#include <string>
#include <string_view>

#include "admin/sidecar_report.h"
#include "base/result.h"

namespace shoal::app {

/// The request goes through the observer, a helper that queries the cluster without joining it.
[[nodiscard]] Result<admin::ClusterReport> ask_sidecars(const std::string& observer_socket, std::string_view question);
/// The request goes through any member, or through the observer.
[[nodiscard]] Result<admin::ClusterReport> ask_about_maintenance(const std::string& socket,
                                                                 const admin::MaintenanceRequest& request);

}  // namespace shoal::app
