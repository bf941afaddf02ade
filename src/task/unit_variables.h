// UnitVariables works out a task's environment after a reload. systemd reads a unit's EnvironmentFile anew for the
// reload command, which hands its variables to the task. They are nearly those that a restart would give the task:
//
//   the task has            the reload command has   the result has
//   SECRET=old              SECRET=new               SECRET=new
//   JOURNAL_STREAM=8:1234   JOURNAL_STREAM=8:5678    JOURNAL_STREAM=8:1234, because systemd sets it for each process
//   DEBUG=1                 nothing                  DEBUG=1 or nothing
//
// In the last case, the variable has either left the unit, or was added by a script that starts the task.
#pragma once

#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace shoal::task {

/// Returns the names of the variables in `before` that `after` lacks.
[[nodiscard]] std::vector<std::string> removed_variables(std::span<const std::string> before,
                                                         std::span<const std::string> after);
/// Returns the names of the variables that have changed between `before` and `after`, and that `stronger` has too.
[[nodiscard]] std::vector<std::string> overridden_changes(std::span<const std::string> before,
                                                          std::span<const std::string> after,
                                                          std::span<const std::string> stronger);

class UnitVariables {
 public:
  struct Merged {
    std::vector<std::string> variables;
    std::vector<std::string> kept;  // These are the names of the variables that stay although the unit lacks them.
  };

  /// Each variable is NAME=VALUE. A variable that only the task has is removed if `replaces` is true, or if the unit
  /// has set it in an earlier reload.
  [[nodiscard]] Merged merge(std::span<const std::string> of_task, std::span<const std::string> of_unit, bool replaces);

 private:
  std::set<std::string, std::less<>> set_by_unit_;  // This holds names.
};

}  // namespace shoal::task
