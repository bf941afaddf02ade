// What `shoal routes` prints.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "admin/route_list.h"
#include "admin/sidecar_report.h"
#include "base/result.h"
#include "cli/outcome.h"

namespace shoal::cli {

struct RoutesOptions {
  std::string
      subject;  // This is the route to remove, or else the URL to look up. If it is empty, all routes are listed.
  bool removes = false;
};

/// Returns null if the list lacks the route.
[[nodiscard]] const admin::RouteRow* find_row(const admin::RouteList& list, std::string_view route);

/// Lists all routes, or the one that the command's URL takes.
[[nodiscard]] Outcome show_routes(const RoutesOptions& command, bool json, admin::RouteList list);
[[nodiscard]] Outcome route_removed(const RoutesOptions& command, bool json);

/// Adds a line that begins with `lead` for each sidecar that has given no report.
void name_unasked(const admin::ClusterReport& report, const std::string& lead, Outcome& out);

/// Returns the command's outcome if no sidecar that keeps routes has answered.
[[nodiscard]] std::optional<Outcome> failure_without_proxy(const Result<admin::ClusterReport>& report);

}  // namespace shoal::cli
