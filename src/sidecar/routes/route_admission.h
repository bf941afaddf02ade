// RouteAdmission passes the routes that a task (an instance of the user's service) declares to route::Router, and uses
// the router's verdict to decide whether the task may join its backend.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "route/router.h"
#include "sidecar/core.h"
#include "sidecar/routes/declared_routes.h"
#include "sidecar/routes/task_roles.h"

namespace shoal::sidecar {

/// Returns true if a request could reach the server, now or after a command that is due.
[[nodiscard]] bool may_be_open(const Server& server);
/// Returns the value for route::Knowledge::unheard.
[[nodiscard]] std::optional<route::Names> unheard_backends(const Core& core);

class RouteAdmission {
 public:
  /// All arguments must outlive this object.
  RouteAdmission(const Core& core, const DeclaredRoutes& declared, route::Router& router)
      : core_(core), declared_(declared), router_(router), roles_(core) {}

  /// A Published value says which routes HAProxy's map has.
  struct Published {
    const route::Routes& routes;
    std::uint64_t changes = 0;  // This was route::Router::changes() when the routes were taken from the router.
  };

  /// Returns true if the task's routes allow it to join its backend. A task with protected routes may join only once
  /// HAProxy has that protection. `is_allowed` is true if nothing else keeps the task out, and `is_ready` if it could
  /// take requests now.
  [[nodiscard]] bool admits(std::int64_t unix_ms, const Published& published, const TaskRecord& record, bool is_allowed,
                            bool is_ready);
  /// Returns true if the task's server must stay closed, because HAProxy's map lacks its protection or is about to lose
  /// it. That happens to a task on standby whose protection differs from that of the chosen version.
  [[nodiscard]] bool withholds(const TaskRecord& record, std::uint64_t published_changes);
  using PermitOf = std::function<route::Permit(std::uint64_t token)>;
  /// Call this only if the sidecar enforces tokens.
  void set_permits(PermitOf permit_of) { permit_of_ = std::move(permit_of); }
  [[nodiscard]] TaskRoles& roles() { return roles_; }
  [[nodiscard]] const TaskRoles& roles() const { return roles_; }
  /// Returns and clears the set of task records whose routes were missing from HAProxy's map. The next call of `admits`
  /// for a record adds it again if its routes are still missing.
  [[nodiscard]] std::set<std::uint32_t> take_unpublished() { return std::exchange(unpublished_, {}); }

  /// Returns true if a task that gossip reports as failed still has routes. Such a task keeps its routes for as long as
  /// HAProxy may send it requests.
  [[nodiscard]] bool has_failed_tasks() const { return !failed_.empty(); }
  /// Forgets the failed tasks that get no more requests. Returns true if any task was forgotten.
  [[nodiscard]] bool release_failed_tasks();

 private:
  /// A Clearance records that HAProxy has had the protection that one run of a task demands. The task then stays in
  /// rotation while later maps are on their way, and while it stops.
  struct Clearance {
    std::string node;
    std::uint64_t start_id = 0;
    // This is empty for a task that was restored from the state file, until the task has announced itself again.
    std::optional<route::Declaration> declaration{};
    bool is_open = false;  // True if HAProxy has had the task's protection ever since withholds() last returned true.
  };

  [[nodiscard]] bool routes_admit(std::int64_t unix_ms, const route::Routes& published, const TaskRecord& record,
                                  bool is_allowed, bool is_ready);
  /// Returns true unless the task demands a protection that HAProxy may lack.
  [[nodiscard]] bool is_cleared(const TaskRecord& record, std::uint64_t published_changes);
  /// Keeps a task in rotation whose reload changes its protection. The former protection stays in force, and the task
  /// starts its new worker only once HAProxy has the new one.
  void carry_clearance_over(const TaskRecord& record, const route::Declaration& declaration);
  void forget(std::uint32_t record);

  const Core& core_;
  const DeclaredRoutes& declared_;
  route::Router& router_;
  TaskRoles roles_;
  PermitOf permit_of_;
  std::set<std::uint32_t> unpublished_;
  std::set<std::uint32_t> failed_;
  std::map<std::uint32_t, Clearance> cleared_;  // The key is the index of the task's record.
};

}  // namespace shoal::sidecar
