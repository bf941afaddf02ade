// Derives the routes in force from the facts. Each step works on the result of the one before:
//
//   1. The void claims (conditions.h) that are still in the table are left out.
//   2. The routes of the settings win over claims, and the demands of the tasks tighten all options.
//   3. The options of a revoked token no longer count, as the table below shows.
//   4. Each route gets its service's limits and headers (service_options.h), and its protection (inheritance.h).
//
//   if the route's sponsor (permit.h) is revoked, and      the route
//   a task with a valid token claims it                    gets that task's options
//   a wider route serves its requests as well without it   is gone
//   neither holds                                          answers 503, until it is claimed again or removed
#pragma once

#include <optional>
#include <string>

#include "route/facts.h"

namespace shoal::route {

/// A Group names routes that affect no route outside of it, and are affected by none. nullopt means all routes.
using Group = std::optional<Names>;

/// Returns the group of these routes, which need not exist, and of the routes of these backends. Routes affect each
/// other if they share a backend or a host. A wildcard can affect any host, so its group has all routes. So has a
/// group that would be too large to save time.
[[nodiscard]] Group group_of(const Facts& facts, const Names& routes, const Names& backends = {});

struct Resolution {
  Routes routes;  // Their options are valid, and none of them has the value kOff.
  // This is the result of protect_same_pages(). If it is true, protected routes do affect those of other groups.
  bool shares_copies = false;
};

/// Returns the routes that HAProxy should have on the group's hosts.
[[nodiscard]] Resolution resolve(const Facts& facts, const Group& group = {});

/// Returns the other routes that would lose a protection if `route` had the entry `instead`.
[[nodiscard]] Routes heirs_of(const Facts& facts, const Replacements& replaced, const std::string& route,
                              const Entry& instead);
/// Returns a route that the settings or a task need, and that would lose a protection if `route` were removed. Returns
/// an empty string if there is none.
[[nodiscard]] std::string heir_in_use(const Facts& facts, const Replacements& replaced, const std::string& route);

}  // namespace shoal::route
