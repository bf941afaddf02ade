// Derives the routes in force from the facts. Each step works on the result of the one before:
//
//   1. A void claim (conditions.h) gives way to the older one that it has covered.
//   2. The routes of the settings win over claims, and the demands of the tasks tighten all options.
//   3. The options of a revoked token no longer count, as the table below shows.
//   4. Each route gets its service's limits and headers (service_options.h), and its protection (inheritance.h).
//
//   if the route's sponsor (permit.h) is revoked, and      the route
//   a task with a valid token claims it                    gets that task's options
//   a wider route serves its requests as well without it   is gone
//   neither holds                                          answers 503, until it is claimed again or removed
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "route/facts.h"

namespace shoal::route {

/// Returns the routes that HAProxy should have. Their options are valid, and none of them has the value kOff.
[[nodiscard]] Routes resolve(const Facts& facts);

/// Maps routes to the entries that count in place of those in the table.
using Replacements = std::map<std::string, Entry, std::less<>>;

/// Returns the other routes that would lose a protection if `route` had the entry `instead`.
[[nodiscard]] Routes heirs_of(const Facts& facts, const Replacements& replaced, const std::string& route,
                              const Entry& instead);
/// Returns a route that the settings or a task need, and that would lose a protection if `route` were removed. Returns
/// an empty string if there is none.
[[nodiscard]] std::string heir_in_use(const Facts& facts, const Replacements& replaced, const std::string& route);

}  // namespace shoal::route
