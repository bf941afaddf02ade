// UnitEnvironment lets `shoal config check` see the variables that a shipped systemd unit adds to its settings file.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "config/load.h"

namespace shoal::app {

class UnitEnvironment {
 public:
  /// If `settings_file` is /etc/shoal/NAME.toml, or a draft such as NAME.toml.new, this reads shoal.env and NAME.env.
  explicit UnitEnvironment(const std::string& settings_file);

  /// Adds the files' variables to `environment`. As in a unit, they replace those with the same names.
  void add_to(std::vector<std::string>& environment);
  /// Adds the problems of the files, and makes each problem of a variable name its file and line.
  void amend(config::Loaded& loaded) const;
  /// Warns of each file in the settings that root can read, but the unit's dynamic user cannot. A credential of
  /// the unit exists only once the unit has started with it, so its absence changes from an error to a warning.
  void check_access(config::Loaded& loaded) const;
  [[nodiscard]] const std::vector<std::string>& files_read() const { return files_read_; }

 private:
  struct Variable {
    std::string value;
    std::string place;
  };

  void read(const std::string& path);
  void warn(const std::string& place, const std::string& text);
  void locate(config::Problem& problem) const;
  [[nodiscard]] bool has_dynamic_user() const;

  std::string unit_;  // This is empty if the settings file belongs to no shipped unit.
  std::map<std::string, Variable> variables_;
  std::vector<std::string> files_read_;
  std::vector<config::Problem> warnings_;
};

}  // namespace shoal::app
