// Finds "mixed" backends, which appear to contain tasks (running instances) of different services. This is a problem
// because HAProxy spreads a route's requests over all tasks of the backend, not only those that declared the route. For
// two tasks in one backend:
//
//   routes of A   routes of B   result
//   shop          admin         mixed: half of the shop's requests reach the admin service
//   shop          shop, www     not mixed: B is a new version that adds a route
//   shop          www           not mixed if B has redirect_from=shop, because it is a new version that moves
//   shop          (none)        mixed, unless the setting proxy.routes assigns shop to this backend
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "route/router.h"

namespace shoal::route {

struct MixedBackend {
  std::string name;
  /// Maps each set of routes to the number of tasks that declare it. Tasks without routes count under the empty set.
  std::map<std::set<std::string>, std::size_t> tasks;
};

/// Returns the backends, sorted by name, whose tasks declare different routes with no route common to all. `fixed`
/// holds the routes from proxy.routes.
[[nodiscard]] std::vector<MixedBackend> find_mixed_backends(const std::vector<const Task*>& tasks, const Routes& fixed);

/// Returns a text such as "2 tasks have shop.example.com; 1 task has no route". A long list is cut short.
[[nodiscard]] std::string describe_tasks(const MixedBackend& backend);

}  // namespace shoal::route
