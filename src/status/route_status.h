// Whether a task's routes work, and the state of each route, as tasks and people are told.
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

/// How far `shoal proxy` has got with giving one backend to HAProxy.
struct BackendReload {
  bool is_loading = false;
  bool is_wanted = false;  // The generated haproxy.cfg has the backend, or is about to get it.
  std::string_view fault{};
};

/// Returns true if HAProxy's map leads every granted route to `backend`.
[[nodiscard]] bool are_published(const route::Routes& published, const route::Router::Grant& verdict,
                                 std::string_view backend);

/// A report borrows everything, and is made again for each question.
struct RouteReport {
  const sidecar::Core& core;
  const route::Router& router;
  const route::Routes& published;  // HAProxy's map has these routes.
  std::string_view publish_fault{};

  /// Corrects the answer to a task whose routes do not work yet. A plain sidecar has no `reload`.
  void amend(const sidecar::TaskRecord& record, const std::optional<BackendReload>& reload,
             announce::Standing& standing) const;
  /// `fixed` are the routes from the settings. `own_backends` are defined there too, and need no task.
  [[nodiscard]] admin::RouteList list(const route::Routes& fixed,
                                      const std::set<std::string, std::less<>>& own_backends) const;
  [[nodiscard]] std::size_t refused_tasks() const;
};

}  // namespace shoal::status
