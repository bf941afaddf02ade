// RouteAdmission passes the routes that a task (an instance of the user's service) declares to route::Router, and uses
// the router's verdict to decide whether the task may join its backend.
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
  /// All arguments must outlive this object.
  RouteAdmission(const sidecar::Core& core, const DeclaredRoutes& declared, route::Router& router)
      : core_(core), declared_(declared), router_(router) {}

  /// Returns true if the task's routes allow it to join its backend. `published` holds the routes that are in HAProxy's
  /// map. `is_allowed` is true if nothing else keeps the task out, and `is_ready` if it could take requests now.
  [[nodiscard]] bool admits(std::int64_t unix_ms, const route::Routes& published, const sidecar::TaskRecord& record,
                            bool is_allowed, bool is_ready);
  /// Returns and clears the set of task records whose routes were missing from HAProxy's map. The next call of `admits`
  /// for a record adds it again if its routes are still missing.
  [[nodiscard]] std::set<std::uint32_t> take_unpublished() { return std::exchange(unpublished_, {}); }

  /// Returns true if a task that gossip reports as failed still has routes. Such a task keeps its routes for as long as
  /// HAProxy may send it requests.
  [[nodiscard]] bool has_failed_tasks() const { return !failed_.empty(); }
  /// Forgets the failed tasks that get no more requests. Returns true if any task was forgotten.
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
