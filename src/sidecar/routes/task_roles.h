// TaskRoles tells the router what the rule of a backend (`shoal share`) makes of each of its tasks (route/choice.h).
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "route/router.h"
#include "sidecar/core.h"

namespace shoal::sidecar {

class TaskRoles {
 public:
  /// Returns the revision of the last command that set or cleared the backend's rule, or 0.
  using RevisionOf = std::function<std::uint64_t(std::string_view backend)>;

  /// `core` must outlive this object.
  explicit TaskRoles(const Core& core) : core_(core) {}

  /// The core forgets a rule that is cleared, so its revision has to come from elsewhere.
  void set_revisions(RevisionOf of_cleared_rule) { of_cleared_rule_ = std::move(of_cleared_rule); }
  /// Notes which backends are served by a healthy task of a chosen version. Call this before a series of assign().
  void survey();

  /// Sets the fields of `task` that depend on the rule. `before` is what the router has of the task, or null.
  void assign(const TaskRecord& record, const route::Task* before, route::Task& task) const;
  [[nodiscard]] route::Choice choice_of(std::string_view backend, const route::Choice::Versions& versions) const;
  [[nodiscard]] std::uint64_t revision_of(std::string_view backend) const;

 private:
  [[nodiscard]] route::Role role_of(const TaskRecord& record, const BackendRule& rule) const;

  const Core& core_;
  RevisionOf of_cleared_rule_;
  std::set<std::string, std::less<>> served_;
  // In these backends, a chosen task is ready and meant to serve, although it may be failing its requests.
  std::set<std::string, std::less<>> occupied_;
  std::set<std::string, std::less<>> opening_;  // In these backends, such a task is about to enter rotation.
};

}  // namespace shoal::sidecar
