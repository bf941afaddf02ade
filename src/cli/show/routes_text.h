// Formats the output of `shoal routes`.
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
  /// This is the route to remove if `removes` is set, and otherwise the URL to look up. If it is empty, all routes are
  /// listed.
  std::string subject;
  bool removes = false;
};

/// Returns null if the list lacks the route.
[[nodiscard]] const admin::RouteRow* find_row(const admin::RouteList& list, std::string_view route);

/// Says which requests take a route that has conditions on headers.
[[nodiscard]] std::string header_route_note(const admin::RouteRow& row);

/// Lists all routes or, if the command names a URL, only the route that matches the URL.
[[nodiscard]] Outcome show_routes(const RoutesOptions& command, bool json, admin::RouteList list);
/// `successor` is the backend whose waiting task has taken the route, or is empty.
[[nodiscard]] Outcome route_removed(const RoutesOptions& command, bool json, const std::string& successor = {});

/// Adds an error line to `out` for each sidecar that sent no report. Each of these lines begins with `lead`.
void name_unasked(const admin::ClusterReport& report, const std::string& lead, Outcome& out);

/// Returns a failed outcome if no sidecar that manages routes has responded, and nullopt otherwise.
[[nodiscard]] std::optional<Outcome> failure_without_proxy(const Result<admin::ClusterReport>& report);

}  // namespace shoal::cli
