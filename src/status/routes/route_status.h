// Reports to a `shoal task` process whether the routes that it declared work, and reports the state of each route to
// operators.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "admin/route_list.h"
#include "announce/messages.h"
#include "route/router.h"
#include "sidecar/core.h"

namespace shoal::status {

/// Describes the progress of the HAProxy reload that `shoal proxy` performs in order to add a backend.
struct BackendReload {
  bool is_loading = false;
  bool is_wanted = false;  // True if the generated haproxy.cfg has the backend, or is about to get it.
  std::string_view fault{};
};

/// RouteReport holds only references, so callers create a new report for each query.
struct RouteReport {
  const sidecar::Core& core;
  const route::Router& router;
  const route::Routes& published;  // HAProxy's map has these routes.
  std::string_view publish_fault{};

  /// Adjusts `standing`, the status that is sent to a task, if the task's routes do not work yet. `reload` is nullopt
  /// unless the sidecar runs as `shoal proxy`.
  void amend(const sidecar::TaskRecord& record, const std::optional<BackendReload>& reload,
             announce::Standing& standing) const;
  /// Lists all routes with their states. `fixed` and `own_backends` are the routes and backends that the user has
  /// defined in the settings. Such a backend can work without any task.
  [[nodiscard]] admin::RouteList list(const route::Routes& fixed,
                                      const std::set<std::string, std::less<>>& own_backends) const;
  [[nodiscard]] std::size_t refused_tasks() const;
  /// Returns the value for admin::ProposalReport::is_quiet.
  [[nodiscard]] bool is_quiet(Instant now, std::string_view backend) const;
};

}  // namespace shoal::status
