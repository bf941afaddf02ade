// A UnitDefinition is what systemd says about a unit that is about to run shoal. From it, a step of that unit works out
// the settings that the unit's process will have.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "base/variables.h"
#include "cli/command.h"
#include "config/load.h"

namespace shoal::app {

class UnitDefinition {
 public:
  /// Asks systemd. `variables` are those of the unit.
  [[nodiscard]] static Result<UnitDefinition> of(const std::string& unit, Variables variables,
                                                 cli::CommandTable commands);

  /// Returns the sources of the unit's settings, which refer to this object and to `variables`.
  [[nodiscard]] config::Sources sources(Variables variables) const;
  /// Returns an empty string if the unit has no settings file.
  [[nodiscard]] const std::string& settings_file() const { return invocation_.file; }
  /// Returns true if shoal-task-user@ should have chosen the unit's user and directory, and has not.
  [[nodiscard]] bool lacks_own_user() const { return lacks_own_user_; }
  /// Returns a file through which a user other than root could choose the task's routes, or an empty string.
  [[nodiscard]] std::string file_open_to_others(const config::Loaded& loaded) const;

 private:
  cli::Invocation invocation_;
  std::vector<std::string> environment_files_;
  bool has_variable_in_command_ = false;
  bool lacks_own_user_ = false;
};

/// Returns the sources of a unit that runs `shoal -c FILE`. They refer to `variables`.
[[nodiscard]] config::Sources sources_of_file(const std::string& file, Variables variables);
/// Runs systemctl, and returns its output.
[[nodiscard]] Result<std::string> systemctl(std::vector<std::string> arguments);

}  // namespace shoal::app
