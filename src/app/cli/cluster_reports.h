// Fetches every sidecar's report for `shoal routes` and `shoal doctor`. The request goes through the observer, a helper
// that queries the cluster without joining it.
#pragma once

#include <string>
#include <string_view>

#include "admin/sidecar_report.h"
#include "base/result.h"

namespace shoal::app {

/// On failure, Error::code is the command's exit code.
[[nodiscard]] Result<admin::ClusterReport> ask_sidecars(const std::string& observer_socket, std::string_view question);

}  // namespace shoal::app
