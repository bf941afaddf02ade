// Protects a worker's pages on every route that leads to them. A worker serves all hosts alike, and sees only what is
// left of a path after stripping. So the routes of a backend are compared by the path that the worker gets:
//
//   route           its own options     in force
//   a.com/admin     auth=staff          auth=staff
//   www.a.com                           open, with a copy www.a.com/admin that has auth=staff
//   a.com/v1        strip               open, with a copy a.com/v1/admin that has auth=staff
//
// For each of auth and allow, a request has to pass the values of all routes that give the worker the same path. A
// value that the request's own route has or inherits changes that:
//
//   the route's value is                                           the other route's value
//   written for the same path of the worker, or a narrower one     does not apply
//   written for a wider path, where the other host has it too      takes its place
//   written for a wider path, and is "off"                         does not apply
//   written for a wider path, and is anything else                 applies in addition
//
// Two routes also stay as they are if one has only auth and the other has only allow for the same path, because their
// owner has then chosen a protection for each.
#pragma once

#include "route/demand_index.h"
#include "route/route.h"

namespace shoal::route {

/// Tightens `routes`, and adds the copies. `routes` have inherited their protection (inheritance.h), and `stated` are
/// the same routes before that. `fixed` are the routes as the settings have them.
///
/// The backends share a limited number of copies. Returns true if a backend has asked for more than each is sure to
/// get, so that its result depends on how many other backends have protected pages.
bool protect_same_pages(const Routes& fixed, const DemandIndexes& demands, const Routes& stated, Routes& routes);

}  // namespace shoal::route
