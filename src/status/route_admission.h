// Passes the routes that tasks declare to route::Router, and says whether its verdict lets a task into its backend.
#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "route/router.h"
#include "sidecar/core.h"
#include "status/declared_routes.h"

namespace shoal::status {

class RouteAdmission {
 public:
  /// All arguments outlive this object.
  RouteAdmission(const sidecar::Core& core, const DeclaredRoutes& declared, route::Router& router)
      : core_(core), declared_(declared), router_(router) {}

  /// Answers sidecar::RouteJudge::admits. `published` are the routes in HAProxy's map.
  [[nodiscard]] bool admits(std::int64_t unix_ms, const route::Routes& published, const sidecar::TaskRecord& record,
                            bool is_allowed, bool is_ready);
  /// Returns the records whose routes were not in the map. Those that still wait are noted again by `admits`.
  [[nodiscard]] std::set<std::uint32_t> take_unpublished() { return std::exchange(unpublished_, {}); }

  /// A task that gossip reports as failed keeps its routes for as long as HAProxy may send it requests.
  [[nodiscard]] bool has_failed_tasks() const { return !failed_.empty(); }
  /// Forgets the failed tasks that get no more requests. Returns true if there was one.
  [[nodiscard]] bool release_failed_tasks();

 private:
  void forget(std::uint32_t record);

  const sidecar::Core& core_;
  const DeclaredRoutes& declared_;
  route::Router& router_;
  std::set<std::uint32_t> unpublished_;
  std::set<std::uint32_t> failed_;
};

}  // namespace shoal::status
