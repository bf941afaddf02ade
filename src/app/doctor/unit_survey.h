// UnitSurvey asks systemd about shoal's units, for `shoal doctor`. It is empty on a host without systemd.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "doctor/unit_findings.h"

namespace shoal::app {

class UnitSurvey {
 public:
  UnitSurvey();

  /// Returns the findings about units that have failed or keep restarting, and about their files of variables.
  [[nodiscard]] const std::vector<admin::Finding>& findings() const { return findings_; }
  /// Records that the process `pid` is the member `node`.
  void on_node(const std::string& node, pid_t pid);
  /// Makes the findings about those members, or from them, name their units.
  void name_units(std::vector<admin::Finding>& findings) const { doctor::name_units(unit_of_node_, findings); }

 private:
  /// Reports a packaged proxy that does not keep its tasks apart.
  void check_protection();
  void check_variables(const std::string& name);

  std::vector<doctor::Unit> units_;
  std::vector<admin::Finding> findings_;
  std::map<std::string, std::string> unit_of_node_;
};

}  // namespace shoal::app
