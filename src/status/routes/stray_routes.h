// Reports what has become of the routes that only an earlier or a rolled-back version of a service claims.
#pragma once

#include <cstdint>
#include <vector>

#include "admin/findings.h"
#include "admin/shares.h"
#include "route/router.h"

namespace shoal::status {

/// Fills in the fields `removed_routes`, `kept_routes` and `kept_protected_routes`.
/// `revision` is that of the backend's rule.
void add_rolled_back_routes(const route::Router& router, std::uint64_t revision, admin::BackendShares& shares);
/// Reports the routes that a rollback has left, and the unclaimed routes that take requests from another service's
/// host.
void add_stray_findings(const route::Router& router, std::vector<admin::Finding>& out);

}  // namespace shoal::status
